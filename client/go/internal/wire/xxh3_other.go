//go:build !amd64 || !gc || purego

package wire

func accumulate(lanes *[8]uint64, in, keys []byte) { accumulatePortably(lanes, in, keys) }
