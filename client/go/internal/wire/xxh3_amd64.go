//go:build gc && !purego

package wire

var usesAVX2 = hasAVX2()

func hasAVX2() bool

//go:noescape
func accumulateAVX2(lanes *[8]uint64, in, keys *byte, stripes int)

func accumulate(lanes *[8]uint64, in, keys []byte) {
	if stripes := len(in) / stripeSize; usesAVX2 && stripes > 0 {
		_ = keys[(stripes-1)*8+stripeSize-1] // the assembly code checks no bounds
		accumulateAVX2(lanes, &in[0], &keys[0], stripes)
	} else {
		accumulatePortably(lanes, in, keys)
	}
}
