/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A boot sector that powers off when the ACPI power button was pressed PRESSES times. The ports
 * are the PM1 registers (ACPI specification, 4.8.3), where SeaBIOS puts them. */
	.code16
	mov	$0x602, %dx	/* enable: PWRBTN_EN */
	mov	$0x100, %ax
	out	%ax, %dx
	mov	$PRESSES, %cx
	mov	$0x600, %dx	/* status */
1:	sti
	hlt
	in	%dx, %ax
	and	$0x100, %ax
	jz	1b
	out	%ax, %dx
	loop	1b
	mov	$0x604, %dx	/* control: SLP_EN, soft off */
	mov	$0x2000, %ax
	out	%ax, %dx
	jmp	.
	.org	510
	.word	0xaa55
