package synod

import (
	"bytes"
	"encoding/json"
	"strings"
	"sync"
	"unicode/utf8"
)

type jsonKind byte

const (
	jsonNull jsonKind = iota // or missing
	jsonFalse
	jsonTrue
	jsonNumber
	jsonText
	jsonArray
	jsonObject
)

// A jsonValue is a node of a parsed document. The zero value is null.
type jsonValue struct {
	kind        jsonKind
	key, text   string
	first, next *jsonValue // its first element or member, and its successor
}

var missingValue = &jsonValue{}

// get returns the first member of an object that has this key. The result is never nil.
func (v *jsonValue) get(key string) *jsonValue { return v.as(jsonObject).first.find(key) }

// find returns the first of v and its successors that has this key.
func (v *jsonValue) find(key string) *jsonValue {
	for ; v != nil; v = v.next {
		if v.key == key {
			return v
		}
	}
	return missingValue
}

// as returns v if it has this kind, and otherwise null.
func (v *jsonValue) as(kind jsonKind) *jsonValue {
	if v.kind != kind {
		return missingValue
	}
	return v
}

func (v *jsonValue) isTrue() bool { return v.kind == jsonTrue }

func withoutByteOrderMark(data []byte) []byte { return bytes.TrimPrefix(data, []byte("\ufeff")) }

// A recordReader is stricter than json.Unmarshal, which ignores duplicates and the case of keys. Every
// resolver parses every change of its service, so the values of a usual record need no allocation.
type recordReader struct {
	rest   string
	isBad  bool
	used   int
	values [64]jsonValue
}

var recordReaders = sync.Pool{New: func() any { return new(recordReader) }}

// parse returns a value that lasts until the next call. Its strings last longer.
func (d *recordReader) parse(data []byte) *jsonValue {
	d.rest, d.isBad, d.used = string(withoutByteOrderMark(data)), !utf8.Valid(data), 0
	root := d.value(0)
	d.skipSpace()
	d.require(d.rest == "")
	return root
}

func (d *recordReader) require(condition bool) { d.isBad = d.isBad || !condition }

func (d *recordReader) newValue() *jsonValue {
	if d.used == len(d.values) {
		return &jsonValue{}
	}
	v := &d.values[d.used]
	*v, d.used = jsonValue{}, d.used+1
	return v
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\r' || c == '\t') }

func (d *recordReader) skipSpace() {
	for d.rest != "" && isSpace(d.rest[0]) {
		d.rest = d.rest[1:]
	}
}

// accept consumes the next character if it is c.
func (d *recordReader) accept(c byte) bool {
	if d.skipSpace(); d.rest == "" || d.rest[0] != c {
		return false
	}
	d.rest = d.rest[1:]
	return true
}

// text reads a string after its opening quote.
func (d *recordReader) text() string {
	rest, hasEscape := d.rest, false
	for end := 0; end < len(rest) && rest[end] >= ' '; end++ {
		switch rest[end] {
		case '\\':
			end, hasEscape = end+1, true
		case '"':
			if d.rest = rest[end+1:]; hasEscape {
				return d.unescape(rest[:end])
			}
			return rest[:end]
		}
	}
	d.isBad = true
	return ""
}

func (d *recordReader) unescape(escaped string) (text string) {
	d.require(json.Unmarshal([]byte(`"`+escaped+`"`), &text) == nil && !strings.ContainsRune(text, 0))
	return text
}

func (d *recordReader) literal() (jsonKind, string) {
	rest, end, hasOnlyDigits := d.rest, 0, true
	for ; end < len(rest) && !isSpace(rest[end]) && rest[end] != ',' && rest[end] != ']' && rest[end] != '}'; end++ {
		hasOnlyDigits = hasOnlyDigits && '0' <= rest[end] && rest[end] <= '9'
	}
	token := rest[:end]
	switch d.rest = rest[end:]; token {
	case "null":
		return jsonNull, ""
	case "false":
		return jsonFalse, ""
	case "true":
		return jsonTrue, ""
	}
	d.require(hasOnlyDigits && token != "" && token[0] != '0' || json.Valid([]byte(token)))
	return jsonNumber, token
}

// elements reads the rest of an array or object, and returns its first element.
func (d *recordReader) elements(closing byte, depth int) (first *jsonValue) {
	if d.require(depth < maxRecordDepth); d.accept(closing) {
		return nil
	}
	for last, hasMore := first, true; hasMore && !d.isBad; hasMore = d.accept(',') {
		key := ""
		if closing == '}' {
			d.require(d.accept('"'))
			key = d.text()
			d.require(d.accept(':'))
		}
		element := d.value(depth + 1)
		if element.key = key; last == nil {
			first = element
		} else {
			last.next = element
		}
		last = element
	}
	d.require(d.accept(closing))
	return first
}

func (d *recordReader) value(depth int) *jsonValue {
	v := d.newValue()
	switch {
	case d.accept('"'):
		v.kind, v.text = jsonText, d.text()
	case d.accept('{'):
		v.kind, v.first = jsonObject, d.elements('}', depth)
	case d.accept('['):
		v.kind, v.first = jsonArray, d.elements(']', depth)
	default:
		v.kind, v.text = d.literal()
	}
	return v
}
