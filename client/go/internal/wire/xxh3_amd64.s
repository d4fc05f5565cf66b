//go:build gc && !purego

#include "textflag.h"

// func hasAVX2() bool
TEXT ·hasAVX2(SB), NOSPLIT, $0-1
	MOVB  $0, ret+0(FP)
	MOVL  $1, AX
	CPUID
	NOTL  CX
	TESTL $(3<<27), CX // OSXSAVE and AVX; the former implies that leaf 7 exists
	JNZ   done
	XORL  CX, CX
	XGETBV
	NOTL  AX
	TESTL $6, AX       // the system saves the XMM and YMM registers
	JNZ   done
	MOVL  $7, AX
	CPUID
	TESTL $(1<<5), BX
	SETNE ret+0(FP)

done:
	RET

// ADD_HALF does for four lanes what addPair does for two.
#define ADD_HALF(offset, lanes) \
	VMOVDQU  offset(SI), Y2     \
	VPXOR    offset(DX), Y2, Y3 \
	VPSRLQ   $32, Y3, Y4        \
	VPMULUDQ Y3, Y4, Y3         \
	VPSHUFD  $0x4e, Y2, Y2      \
	VPADDQ   Y2, Y3, Y3         \
	VPADDQ   Y3, lanes, lanes

// func accumulateAVX2(lanes *[8]uint64, in, keys *byte, stripes int)
TEXT ·accumulateAVX2(SB), NOSPLIT, $0-32
	MOVQ    lanes+0(FP), DI
	MOVQ    in+8(FP), SI
	MOVQ    keys+16(FP), DX
	MOVQ    stripes+24(FP), CX
	VMOVDQU (DI), Y0
	VMOVDQU 32(DI), Y1

stripe:
	ADD_HALF(0, Y0)
	ADD_HALF(32, Y1)
	ADDQ    $64, SI
	ADDQ    $8, DX
	DECQ    CX
	JNZ     stripe
	VMOVDQU Y0, (DI)
	VMOVDQU Y1, 32(DI)
	VZEROUPPER
	RET
