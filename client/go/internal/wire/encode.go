package wire

import (
	"encoding/binary"
	"math"
)

// A Buffer holds encoded values. Each method appends one in its shortest form, like append.
type Buffer []byte

// Array starts a new buffer with the header of an array of n values.
func Array(n int) Buffer { return make(Buffer, 0, 48).Array(n) }

// Array appends the header of an array of n values.
func (b Buffer) Array(n int) Buffer {
	switch {
	case n < 16:
		return append(b, 0x90|byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, 0xdc), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(b, 0xdd), uint32(n))
}

// sized appends n in 1, 2, 4 or 8 bytes, after the matching one of consecutive tags.
func (b Buffer) sized(tag byte, n uint64) Buffer {
	switch {
	case n <= math.MaxUint8:
		return append(b, tag, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, tag+1), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, tag+2), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, tag+3), n)
}

// Nil appends nil.
func (b Buffer) Nil() Buffer { return append(b, 0xc0) }

// Bool appends true or false.
func (b Buffer) Bool(v bool) Buffer {
	if v {
		return append(b, 0xc3)
	}
	return append(b, 0xc2)
}

// Uint appends an integer.
func (b Buffer) Uint(n uint64) Buffer {
	if n < 0x80 {
		return append(b, byte(n))
	}
	return b.sized(0xcc, n)
}

// Str appends a str.
func (b Buffer) Str(s string) Buffer {
	if len(s) < 32 {
		return append(append(b, 0xa0|byte(len(s))), s...)
	}
	return append(b.sized(0xd9, uint64(len(s))), s...)
}

// StrOrNil appends a str, or nil if s is empty.
func (b Buffer) StrOrNil(s string) Buffer {
	if s == "" {
		return b.Nil()
	}
	return b.Str(s)
}

// Bin appends a bin, or nil if data is nil.
func (b Buffer) Bin(data []byte) Buffer {
	if data == nil {
		return b.Nil()
	}
	return append(b.sized(0xc4, uint64(len(data))), data...)
}
