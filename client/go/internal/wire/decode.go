package wire

import (
	"encoding/binary"
	"fmt"
	"unicode/utf8"
)

// A Type is the type of a value.
type Type int

// The types that the protocol uses.
const (
	TypeNil Type = iota
	TypeBool
	TypeUint
	TypeStr
	TypeBin
	TypeArray
	typeInvalid
)

const maxDepth = 8

// Fields reads the elements of an array in order. An element that is nil or missing reads as the
// zero value. So does every element after an error, which all arrays of one body share.
type Fields struct {
	rest  []byte
	count int
	body  *bodyState
}

type bodyState struct {
	size     int // of its memory
	isShared bool
	err      error
}

// Decode checks the structure of a frame's body, and returns its fields.
func Decode(body []byte) Fields {
	top := Fields{rest: body, count: 1, body: &bodyState{size: cap(body)}}
	isArray := top.Peek() == TypeArray
	fields := top.Array()
	if !isArray || len(top.rest) != 0 {
		top.fail("the body is not one array")
	}
	return fields
}

// A format is what the first byte of a value says.
type format struct {
	kind     uint8 // a Type
	number   uint8 // unless that follows,
	width    uint8 // in so many bytes
	isSigned bool
}

var formats = func() (all [256]format) {
	for tag := range all {
		t, number, width := typeInvalid, 0, 0
		switch {
		case tag < 0x80:
			t, number = TypeUint, tag
		case tag&0xf0 == 0x90:
			t, number = TypeArray, tag&0x0f
		case tag&0xe0 == 0xa0:
			t, number = TypeStr, tag&0x1f
		case tag == 0xc0:
			t = TypeNil
		case tag == 0xc2 || tag == 0xc3:
			t, number = TypeBool, tag&1
		case tag >= 0xc4 && tag <= 0xc6:
			t, width = TypeBin, 1<<(tag-0xc4)
		case tag >= 0xcc && tag <= 0xd3:
			t, width = TypeUint, 1<<(tag&3)
		case tag >= 0xd9 && tag <= 0xdb:
			t, width = TypeStr, 1<<(tag-0xd9)
		case tag == 0xdc || tag == 0xdd:
			t, width = TypeArray, 2<<(tag-0xdc)
		}
		all[tag] = format{uint8(t), uint8(number), uint8(width), tag&0xfc == 0xd0}
	}
	return all
}()

// head splits off a value's header. The number is the value itself, or its length. No number is negative.
func head(b []byte) (t Type, number uint64, rest []byte) {
	if len(b) == 0 {
		return typeInvalid, 0, nil
	}
	f, rest := formats[b[0]], b[1:]
	switch {
	case f.width == 0:
		return Type(f.kind), uint64(f.number), rest
	case int(f.width) > len(rest) || f.isSigned && rest[0] >= 0x80:
		return typeInvalid, 0, nil
	case len(rest) >= 8:
		number = binary.BigEndian.Uint64(rest) >> (64 - 8*f.width)
	default:
		for _, digit := range rest[:f.width] {
			number = number<<8 | uint64(digit)
		}
	}
	return Type(f.kind), number, rest[f.width:]
}

// skipContent returns what follows a value, given the results of head.
func skipContent(t Type, n uint64, rest []byte, depth int) (_ []byte, ok bool) {
	switch t {
	case TypeStr, TypeBin:
		if n > uint64(len(rest)) {
			return nil, false
		}
		return rest[n:], true
	case TypeArray:
		for ok = depth < maxDepth; ok && n > 0; n-- {
			if len(rest) > 0 && rest[0] < 0x80 { // a small integer, as most fields are
				rest = rest[1:]
			} else if t, n, content := head(rest); t == TypeUint {
				rest = content
			} else {
				rest, ok = skipContent(t, n, content, depth+1)
			}
		}
		return rest, ok
	}
	return rest, t != typeInvalid
}

func (f *Fields) fail(reason string) {
	if f.body.err == nil {
		f.body.err = fmt.Errorf("%w: %s", ErrMalformed, reason)
	}
}

// Err returns the first error in any array of the body.
func (f *Fields) Err() error {
	if f.body == nil {
		return nil
	}
	return f.body.err
}

// More reports whether another element can be read.
func (f *Fields) More() bool { return f.count > 0 && f.body.err == nil }

// Len returns the number of unread elements. Decode has checked that they exist.
func (f *Fields) Len() int { return f.count }

// Peek returns the type of the next element.
func (f *Fields) Peek() Type {
	if !f.More() {
		return TypeNil
	}
	t, _, _ := head(f.rest)
	return t
}

func (f *Fields) next(want Type) (number uint64, content []byte) {
	if !f.More() {
		return 0, nil
	}
	t, number, content := head(f.rest)
	rest, ok := skipContent(t, number, content, 0)
	f.rest, f.count = rest, f.count-1
	switch {
	case !ok:
		f.fail("a value is truncated, nested too deeply, or of an unknown type")
	case t == want:
		return number, content[:len(content)-len(rest)]
	case t != TypeNil:
		f.fail("a field has the wrong type")
	}
	return 0, nil
}

// Skip ignores n elements.
func (f *Fields) Skip(n int) {
	for ; n > 0; n-- {
		f.next(f.Peek())
	}
}

// Uint reads an integer.
func (f *Fields) Uint() uint64 {
	if f.More() {
		if n := f.rest[0]; n < 0x80 {
			f.rest, f.count = f.rest[1:], f.count-1
			return uint64(n)
		}
		if t, n, rest := head(f.rest); t == TypeUint {
			f.rest, f.count = rest, f.count-1
			return n
		}
	}
	n, _ := f.next(TypeUint)
	return n
}

// Bool reads true or false.
func (f *Fields) Bool() bool {
	n, _ := f.next(TypeBool)
	return n != 0
}

// Str reads a str.
func (f *Fields) Str() string {
	_, text := f.next(TypeStr)
	if !utf8.Valid(text) {
		f.fail("a string is not valid UTF-8")
		return ""
	}
	return string(text)
}

// Bin reads a bin. An empty bin is not nil. The result is a copy, unless it is most of the body.
func (f *Fields) Bin() []byte {
	_, data := f.next(TypeBin)
	if data == nil {
		return nil
	}
	if len(data) > f.body.size/4*3 {
		f.body.isShared = true
		return data[:len(data):len(data)]
	}
	return append([]byte{}, data...)
}

// IsShared reports whether Bin has returned a part of the body.
func (f *Fields) IsShared() bool { return f.body.isShared }

// Array reads a nested array.
func (f *Fields) Array() Fields {
	n, content := f.next(TypeArray)
	return Fields{rest: content, count: int(n), body: f.body}
}

// Enter makes f read the elements of a nested array, until its result is passed to Leave. Unlike
// Array, it does not have to find the array's end first.
func (f *Fields) Enter() (outer int) {
	t, n, content := head(f.rest)
	if t == TypeArray && f.More() {
		outer, f.rest, f.count = f.count-1, content, int(n)
		return outer
	}
	f.next(TypeArray)
	outer, f.count = f.count, 0
	return outer
}

// Leave skips the rest of the array that Enter has begun.
func (f *Fields) Leave(outer int) {
	f.Skip(f.count)
	f.count = outer
}
