/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The ledger: a test guest in one boot sector, whose counter continues over boots and is
 * acknowledged to the outside. Once a second it writes the next number to one of SLOTS sectors,
 * and then says "BOOT NUMBER ERRORS" on its serial port, each in hexadecimal. BOOT is a nonce.
 * ERRORS counts failed I/O, and sectors that lacked the number that was last written to them.
 *
 * It powers off and releases hot-plugged devices on request, by the registers of QEMU's i440FX
 * machine. Source: QEMU's docs/specs/acpi_pci_hotplug.rst, and ACPI's PM1 registers.
 */
	.set	SLOTS, 16
	.set	SLOT_SHIFT, 9		/* 512 sectors apart */
	.set	TRAIL, 8192		/* its first sector, and their number */
	.set	BUFFER, 0x8000
	.set	PM1_STATUS, 0x600
	.set	PM1_ENABLE, 0x602
	.set	PM1_CONTROL, 0x604
	.set	POWER_BUTTON, 0x100
	.set	PCI_DOWN, 0xae04
	.set	PCI_EJECT, 0xae08
	.set	PCI_BUS, 0xae10
	.set	READ, 0x4200
	.set	WRITE, 0x4300

	.code16
	.globl	_start
_start:	xor	%eax, %eax
	mov	%ax, %ds
	mov	%ax, %ss
	mov	$0x7000, %sp
	sti
	mov	%dl, drive
	rdtsc
	mov	%eax, boot
	mov	$PM1_ENABLE, %dx
	mov	$POWER_BUTTON, %ax
	out	%ax, %dx

	/* Interrupts are costly in the lab: stop the PIT, and let the RTC tick twice a second. */
	mov	$0x30, %al		/* channel 0, one shot */
	out	%al, $0x43
	out	%al, $0x40
	out	%al, $0x40
	mov	$0x2f0a, %ax		/* register A: 2 Hz */
	out	%al, $0x70
	mov	%ah, %al
	out	%al, $0x71
	mov	$0x420b, %ax		/* register B: periodic interrupts */
	out	%al, $0x70
	mov	%ah, %al
	out	%al, $0x71

	mov	$SLOTS, %ecx		/* find the highest number */
	xor	%ebp, %ebp
1:	mov	$READ, %ax
	call	slot
	cmp	BUFFER, %ebp
	cmovb	BUFFER, %ebp
	loop	1b
	mov	%ebp, %ecx

next:	inc	%ecx
	mov	$READ, %ax
	call	slot
	mov	%ecx, %eax
	sub	$SLOTS, %eax
	jbe	1f
	cmp	BUFFER, %eax
	je	1f
	incl	errors
1:	mov	%ecx, BUFFER
	mov	$WRITE, %ax
	call	slot
	call	trail

	mov	boot, %ebx
	call	say
	mov	%ecx, %ebx
	call	say
	mov	errors, %ebx
	call	say
	mov	$'\n', %al
	out	%al, %dx

	mov	$PCI_BUS, %dx
	xor	%eax, %eax
	out	%eax, %dx
	mov	$PCI_DOWN, %dx
	in	%dx, %eax
	mov	$PCI_EJECT, %dx
	out	%eax, %dx
	mov	$PM1_STATUS, %dx
	in	%dx, %ax
	test	$POWER_BUTTON, %ax
	jz	1f
	mov	$PM1_CONTROL, %dx
	mov	$0x2000, %ax		/* SLP_EN, state S5 */
	out	%ax, %dx
1:	hlt
	hlt
	jmp	next

trail:	/* Write it to a sector that is seldom used again, so that a missed resync stays visible. */
	pushal
	and	$TRAIL - 1, %ecx
	add	$TRAIL, %ecx
	jmp	1f

slot:	/* Do the operation AX on the slot of the number ECX. */
	pushal
	and	$SLOTS - 1, %ecx
	shl	$SLOT_SHIFT, %ecx
	inc	%ecx
1:	mov	%ecx, sector
	movw	$1, count
	mov	$packet, %si
	mov	drive, %dl
	int	$0x13
	adcl	$0, errors
	popal
	ret

say:	/* Print EBX and a space. */
	mov	$0x3f8, %dx
	mov	$8, %di
1:	rol	$4, %ebx
	mov	%bx, %si
	and	$15, %si
	mov	digits(%si), %al
	out	%al, %dx
	dec	%di
	jnz	1b
	mov	$' ', %al
	out	%al, %dx
	ret

digits:	.ascii	"0123456789abcdef"
drive:	.byte	0
boot:	.long	0
errors:	.long	0
packet:	.word	16
count:	.word	1, BUFFER, 0
sector:	.quad	0

	.org	510
	.word	0xaa55
