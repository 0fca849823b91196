/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A boot sector that checks its emulator, for t/colo-plain.t. It writes to its serial port: B after
 * its boot, M if a write to memory was lost, and C if code has run that is no longer in memory.
 */
	.code16
	.set COUNTER, 0x7000000		/* migrated late; the emulator has no segment limits */
	.set FUNCTION, 0xa000		/* mov $VALUE, %ax; ret */
	.set VALUE, FUNCTION + 1

	.macro say letter
	mov $0x3f8, %dx
	mov $\letter, %al
	out %al, %dx
	.endm

	.globl _start
_start:	cli
	xor %ebx, %ebx
	mov %bx, %ds
	mov $COUNTER, %esi
	mov %ebx, (%esi)
	movl $0xc30000b8, FUNCTION
	say 'B'

count:	inc %ebx
	incl (%esi)
	cmp (%esi), %ebx
	je 1f
	say 'M'
	mov %ebx, (%esi)
1:	.ifdef REWRITE
	call FUNCTION
	cmp VALUE, %ax
	je 2f
	say 'C'
	jmp 3f
2:	test $0xffff, %ebx
	jnz count
3:	rdtsc				/* differs between the primary and the secondary */
	mov %ax, VALUE
	.endif
	jmp count

	.org 510
	.word 0xaa55
