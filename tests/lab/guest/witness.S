/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The witness: a test guest in one boot sector. On each timer tick (18.2 Hz) it verifies that LBA 1
 * holds what it last wrote, increments a counter and rewrites the sector; likewise on a second
 * disk, if there is one. The sector has these 32-bit fields:
 *
 *   0   "TICK"
 *   4   nonce of this boot, from the TSC
 *   8   counter
 *   12  errors: disk mismatches, failed I/O and memory mismatches
 *   16  the nonce, counter and errors that this boot has found in the sector
 *
 * A counter that continues under one nonce proves that the memory survived. The error count stays
 * zero only if memory and disk belong together. To give pre-copy some work, memory from 1 MiB up is
 * filled at boot with words derived from their address and the nonce. By default all of it is
 * verified within 15 s.
 *
 * Options (as --defsym):
 *   FILL=BYTES     memory to fill; a multiple of STRETCH
 *   STRETCH=BYTES  memory to verify per tick
 *   SCATTER=1      fill with incompressible data
 *   CHURN=1        dirty every filled page on each tick, so that pre-copy does not converge
 *   EVERY=N        use only every Nth timer tick, to save CPU
 */
	.ifndef	FILL
	.set	FILL, 16 << 20
	.endif
	.ifndef	EVERY
	.set	EVERY, 1
	.endif
	.ifndef	STRETCH
	.set	STRETCH, 64 << 10
	.endif
	.set	BASE, 1 << 20

	.macro	word			/* EAX: the expected word at EDI */
	mov	%edi, %eax
	.ifdef	SCATTER
	imul	$0x9e3779b1, %eax
	bswap	%eax
	imul	$0x85ebca6b, %eax
	.endif
	xor	0x8004, %eax
	.endm

	.code16
	.globl _start
_start:
	cli
	xor	%ax, %ax
	mov	%ax, %ds
	mov	%ax, %es
	mov	%ax, %ss
	mov	$0x7000, %sp
	sti
	cld
	mov	%dl, 0x600
	mov	$0x0201, %ax
	mov	$0x8200, %bx
	call	disk
	mov	$0x8204, %si
	mov	$0x8010, %di
	mov	$6, %cx
	rep	movsw
	rdtsc
	movl	$0x4b434954, 0x8000
	mov	%eax, 0x8004
	movl	$0, 0x8008
	movl	$0, 0x800c
	movl	$BASE, 0x604		/* next address to verify */
	call	flat
	mov	$BASE, %edi
	mov	$FILL / 4, %ecx
fill:	word
	mov	%eax, %fs:(%edi)
	add	$4, %edi
	loopl	fill
	jmp	write
loop:
	call	flat			/* the BIOS may have reset FS */
	.ifdef	CHURN
	mov	$BASE, %edi
	mov	$FILL / 4096, %ecx
churn:	orl	$0, %fs:(%edi)
	add	$4096, %edi
	loopl	churn
	.endif
	mov	0x604, %edi
	mov	$STRETCH / 4, %ecx
check:	word
	cmp	%eax, %fs:(%edi)
	jne	lost
	add	$4, %edi
	loopl	check
	jmp	next
lost:	incl	0x800c
next:	mov	0x604, %edi
	add	$STRETCH, %edi
	cmp	$BASE + FILL, %edi
	jb	1f
	mov	$BASE, %edi
1:	mov	%edi, 0x604
	mov	$verify, %bp
	call	disks
write:
	incl	0x8008
	mov	$put, %bp
	call	disks
	testb	$0x3f, 0x8008
	jnz	3f
	mov	$10, %al
	call	putc
3:	mov	$EVERY, %cx
5:	mov	0x46c, %bx		/* wait for the next tick of 18.2 Hz */
2:	hlt
	cmp	0x46c, %bx
	je	2b
	loop	5b
	jmp	loop

flat:	/* unreal mode: give FS base 0 and a limit of 4 GiB */
	cli
	lgdt	gdt
	mov	%cr0, %eax
	or	$1, %al
	mov	%eax, %cr0
	mov	$8, %bx
	mov	%bx, %fs
	and	$0xfe, %al
	mov	%eax, %cr0
	sti
	ret

disks:	/* BP is called for the boot drive and, if there is one, the next */
	call	*%bp
	cmpb	$1, 0x475		/* number of disks, from the BIOS */
	jbe	1f
	incb	0x600
	call	*%bp
	decb	0x600
1:	ret

verify:	mov	$0x0201, %ax		/* read LBA 1 to 0x8200 */
	mov	$0x8200, %bx
	call	disk
	jc	bad
	mov	$0x8004, %si
	mov	$0x8204, %di
	mov	$6, %cx			/* nonce, counter, errors: as words */
	repe	cmpsw
	je	1f
bad:	incl	0x800c
1:	ret

put:	mov	$0x0301, %ax
	mov	$0x8000, %bx
	call	disk
	mov	$'.', %al
	jnc	putc
	incl	0x800c
	mov	$'!', %al
	jmp	putc

disk:	/* AX command and count, BX buffer: CHS 0/0/2 of the drive 0x600, carry on error */
	mov	$0x0002, %cx
	mov	$0, %dh
	mov	0x600, %dl
	int	$0x13
	ret

putc:	push	%ax
	mov	$0x3fd, %dx
4:	inb	%dx, %al
	test	$0x20, %al
	jz	4b
	pop	%ax
	mov	$0x3f8, %dx
	outb	%al, %dx
	ret

	.balign	8
gdt:	.word	gdt_end - gdt - 1	/* the null entry doubles as the GDT pointer */
	.long	gdt
	.word	0
	.quad	0x008f92000000ffff	/* data, base 0, 4 GiB */
gdt_end:

	.org	510
	.word	0xaa55
