package wire

import (
	"encoding/binary"
	"encoding/hex"
	"math/bits"
)

// The constants of XXH3, from the specification of xxHash 0.8.
const (
	prime32a  = 0x9e3779b1
	prime32b  = 0x85ebca77
	prime32c  = 0xc2b2ae3d
	prime64a  = 0x9e3779b185ebca87
	prime64b  = 0xc2b2ae3d27d4eb4f
	prime64c  = 0x165667b19e3779f9
	prime64d  = 0x85ebca77c2b2ae63
	prime64e  = 0x27d4eb2f165667c5
	primeMixA = 0x165667919e3779f9
	primeMixB = 0x9fb21c651e98df25

	secretSize = 192
	stripeSize = 64
	blockSize  = 16 * stripeSize
)

var secret, _ = hex.DecodeString(
	"b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221" +
		"b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
		"a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb" +
		"170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e")

func le32(b []byte, offset int) uint64 { return uint64(binary.LittleEndian.Uint32(b[offset:])) }
func le64(b []byte, offset int) uint64 { return binary.LittleEndian.Uint64(b[offset:]) }

func fold(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return high ^ low
}

func avalanche(x uint64) uint64 {
	x = (x ^ x>>37) * primeMixA
	return x ^ x>>32
}

func avalancheXXH64(x uint64) uint64 {
	x = (x ^ x>>33) * prime64b
	x = (x ^ x>>29) * prime64c
	return x ^ x>>32
}

// xxh3 computes XXH3_64bits_withSeed.
func xxh3(in []byte, seed uint64) uint64 {
	switch n := len(in); {
	case n == 0:
		return avalancheXXH64(seed ^ le64(secret, 56) ^ le64(secret, 64))
	case n <= 3:
		x := uint64(in[n-1]) | uint64(n)<<8 | uint64(in[0])<<16 | uint64(in[n/2])<<24
		return avalancheXXH64(x ^ ((le32(secret, 0) ^ le32(secret, 4)) + seed))
	case n <= 8:
		seed ^= bits.ReverseBytes64(seed & 0xffffffff)
		x := (le32(in, n-4) | le32(in, 0)<<32) ^ ((le64(secret, 8) ^ le64(secret, 16)) - seed)
		x = (x ^ bits.RotateLeft64(x, 49) ^ bits.RotateLeft64(x, 24)) * primeMixB
		x = (x ^ (x>>35 + uint64(n))) * primeMixB
		return x ^ x>>28
	case n <= 16:
		low := le64(in, 0) ^ ((le64(secret, 24) ^ le64(secret, 32)) + seed)
		high := le64(in, n-8) ^ ((le64(secret, 40) ^ le64(secret, 48)) - seed)
		return avalanche(uint64(n) + bits.ReverseBytes64(low) + high + fold(low, high))
	case n <= 240:
		return hashMedium(in, seed)
	}
	return hashLarge(in, seed)
}

func hashMedium(in []byte, seed uint64) uint64 {
	mix := func(at, key int) uint64 {
		return fold(le64(in, at)^(le64(secret, key)+seed), le64(in, at+8)^(le64(secret, key+8)-seed))
	}
	n := len(in)
	sum := uint64(n) * prime64a
	if n <= 128 {
		for i := 0; i*32 < n; i++ {
			sum += mix(i*16, i*32) + mix(n-i*16-16, i*32+16)
		}
		return avalanche(sum)
	}
	for i := 0; i < 8; i++ {
		sum += mix(i*16, i*16)
	}
	sum = avalanche(sum)
	for i := 8; i < n/16; i++ {
		sum += mix(i*16, (i-8)*16+3)
	}
	return avalanche(sum + mix(n-16, 119))
}

func hashLarge(in []byte, seed uint64) uint64 {
	key := make([]byte, secretSize)
	for i := 0; i < secretSize; i += 16 {
		binary.LittleEndian.PutUint64(key[i:], le64(secret, i)+seed)
		binary.LittleEndian.PutUint64(key[i+8:], le64(secret, i+8)-seed)
	}
	lanes := [8]uint64{prime32c, prime64a, prime64b, prime64c, prime64d, prime32b, prime64e, prime32a}
	rest := in
	for ; len(rest) > blockSize; rest = rest[blockSize:] {
		accumulate(&lanes, rest[:blockSize], key)
		for i := range lanes {
			lanes[i] = (lanes[i] ^ lanes[i]>>47 ^ le64(key, secretSize-stripeSize+i*8)) * prime32a
		}
	}
	accumulate(&lanes, rest[:len(rest)-1], key)
	accumulate(&lanes, in[len(in)-stripeSize:], key[secretSize-71:])
	sum := uint64(len(in)) * prime64a
	for i := 0; i < 8; i += 2 {
		sum += fold(lanes[i]^le64(key, 11+i*8), lanes[i+1]^le64(key, 19+i*8))
	}
	return avalanche(sum)
}

// accumulatePortably adds the whole stripes of in. It is unrolled, and uses arrays to avoid bounds checks.
func accumulatePortably(lanes *[8]uint64, in, keys []byte) {
	for i := 0; i < len(in)/stripeSize; i++ {
		stripe, key := (*[stripeSize]byte)(in[i*stripeSize:])[:], (*[stripeSize]byte)(keys[i*8:])[:]
		addPair(lanes[0:], le64(stripe, 0), le64(stripe, 8), le64(key, 0), le64(key, 8))
		addPair(lanes[2:], le64(stripe, 16), le64(stripe, 24), le64(key, 16), le64(key, 24))
		addPair(lanes[4:], le64(stripe, 32), le64(stripe, 40), le64(key, 32), le64(key, 40))
		addPair(lanes[6:], le64(stripe, 48), le64(stripe, 56), le64(key, 48), le64(key, 56))
	}
}

func addPair(lanes []uint64, a, b, keyA, keyB uint64) {
	keyA, keyB = keyA^a, keyB^b
	lanes[0] += b + uint64(uint32(keyA))*(keyA>>32)
	lanes[1] += a + uint64(uint32(keyB))*(keyB>>32)
}
