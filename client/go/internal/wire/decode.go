package wire

import (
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
	size int
	err  error
}

// Decode checks the structure of a frame's body, and returns its fields.
func Decode(body []byte) Fields {
	top := Fields{rest: body, count: 1, body: &bodyState{size: len(body)}}
	isArray := top.Peek() == TypeArray
	fields := top.Array()
	if !isArray || len(top.rest) != 0 {
		top.fail("the body is not one array")
	}
	return fields
}

// head splits off a value's header. The number is the value itself, or its length.
func head(b []byte) (t Type, number uint64, rest []byte) {
	if len(b) == 0 {
		return typeInvalid, 0, nil
	}
	tag, rest, width := b[0], b[1:], 0
	switch {
	case tag < 0x80:
		return TypeUint, uint64(tag), rest
	case tag&0xf0 == 0x90:
		return TypeArray, uint64(tag & 0x0f), rest
	case tag&0xe0 == 0xa0:
		return TypeStr, uint64(tag & 0x1f), rest
	case tag == 0xc0:
		return TypeNil, 0, rest
	case tag == 0xc2 || tag == 0xc3:
		return TypeBool, uint64(tag & 1), rest
	case tag >= 0xc4 && tag <= 0xc6:
		t, width = TypeBin, 1<<(tag-0xc4)
	case tag >= 0xcc && tag <= 0xcf:
		t, width = TypeUint, 1<<(tag-0xcc)
	case tag >= 0xd0 && tag <= 0xd3 && len(rest) > 0 && rest[0] < 0x80: // signed, but not negative
		t, width = TypeUint, 1<<(tag-0xd0)
	case tag >= 0xd9 && tag <= 0xdb:
		t, width = TypeStr, 1<<(tag-0xd9)
	case tag == 0xdc || tag == 0xdd:
		t, width = TypeArray, 2<<(tag-0xdc)
	}
	if width == 0 || width > len(rest) {
		return typeInvalid, 0, nil
	}
	for _, digit := range rest[:width] {
		number = number<<8 | uint64(digit)
	}
	return t, number, rest[width:]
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
		return data[:len(data):len(data)]
	}
	return append([]byte{}, data...)
}

// Array reads a nested array.
func (f *Fields) Array() Fields {
	n, content := f.next(TypeArray)
	return Fields{rest: content, count: int(n), body: f.body}
}
