// Package wire implements the frames and the MessagePack subset of docs/internals/protocol.md.
package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"
)

// The types of frames.
const (
	Hello     = 1
	Refused   = 2
	Ping      = 3
	Pong      = 4
	Request   = 10
	Response  = 11
	Keepalive = 12
	Alive     = 13
	Event     = 14
	Ended     = 15
	Move      = 16
	Progress  = 17
)

// MaxBody is the size limit of a frame's body.
const MaxBody = 2 << 20

const (
	headerSize = 16
	magic      = "SY\x01" // with the version of the framing
)

// ErrMalformed is the cause of every decoding error.
var ErrMalformed = errors.New("malformed frame")

func checksum(header, body []byte) uint32 {
	return uint32(xxh3.HashSeed(body, xxh3.Hash(header[:12])))
}

// AppendFrame appends a frame whose body is the concatenation of parts.
func AppendFrame(out []byte, kind byte, parts ...[]byte) []byte {
	start := len(out)
	out = append(out, make([]byte, headerSize)...)
	for _, part := range parts {
		out = append(out, part...)
	}
	header, body := out[start:], out[start+headerSize:]
	binary.BigEndian.PutUint32(header, uint32(len(body)))
	copy(header[4:], magic)
	header[7] = kind
	binary.BigEndian.PutUint32(header[12:], checksum(header, body))
	return out
}

// HasFrame reports whether ReadFrame would return without waiting.
func HasFrame(r *bufio.Reader) bool {
	ready, _ := r.Peek(r.Buffered())
	return len(ready) >= headerSize && uint32(len(ready)-headerSize) >= binary.BigEndian.Uint32(ready)
}

// ReadFrame reads one frame, and verifies its header and checksum.
func ReadFrame(r io.Reader) (kind byte, body []byte, err error) { return ReadFrameInto(r, nil) }

// ReadFrameInto is like ReadFrame, but puts the body into memory if it fits.
func ReadFrameInto(r io.Reader, memory []byte) (kind byte, body []byte, err error) {
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(r, header); err != nil {
		return 0, nil, err
	}
	size := binary.BigEndian.Uint32(header)
	if string(header[4:7]) != magic || size > MaxBody {
		return 0, nil, fmt.Errorf("%w: %q is not a header of Synod's client protocol", ErrMalformed, header)
	}
	if int(size) > cap(memory) {
		memory = make([]byte, size)
	}
	body = memory[:size]
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, err
	}
	if binary.BigEndian.Uint32(header[12:]) != checksum(header, body) {
		return 0, nil, fmt.Errorf("%w: wrong checksum", ErrMalformed)
	}
	return header[7], body, nil
}
