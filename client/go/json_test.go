package synod

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
)

type object map[string]any

// plainValue converts a value to the types of referenceValue.
func plainValue(v *jsonValue) any {
	switch v.kind {
	case jsonArray:
		var elements []any
		for element := v.first; element != nil; element = element.next {
			elements = append(elements, plainValue(element))
		}
		return elements
	case jsonObject:
		members := object{}
		for member := v.first; member != nil; member = member.next {
			members[member.key] = plainValue(v.get(member.key))
		}
		return members
	}
	return map[jsonKind]any{
		jsonFalse: false, jsonTrue: true, jsonNumber: json.Number(v.text), jsonText: v.text,
	}[v.kind]
}

// referenceValue reads a value with the standard tokenizer, and reports whether records may contain it.
func referenceValue(tokens *json.Decoder, depth int) (value any, isAllowed bool) {
	token, _ := tokens.Token()
	if text, isText := token.(string); isText {
		return text, !strings.ContainsRune(text, 0)
	}
	if _, isNested := token.(json.Delim); !isNested {
		return token, true
	}
	var elements []any
	for isAllowed = depth < maxRecordDepth; isAllowed && tokens.More(); {
		value, isAllowed = referenceValue(tokens, depth+1)
		elements = append(elements, value)
	}
	if _, _ = tokens.Token(); !isAllowed || token == json.Delim('[') {
		return elements, isAllowed
	}
	members := object{}
	for i := 0; i < len(elements); i += 2 {
		if _, exists := members[elements[i].(string)]; !exists {
			members[elements[i].(string)] = elements[i+1]
		}
	}
	return members, true
}

func FuzzRecordReaderAgreesWithTheStandardTokenizer(f *testing.F) {
	for _, text := range []string{
		`0`, ` -1.5e+3 `, `true`, `null`, `""`, `[]`, `{}`, `[[],{},[null,false,1]]`, "{ \"a\"\t:\r\n[ 1 , 2 ] , \"\":{\"b\":3}}",
		`["a\\","\"",":,]}","\u00e9\ud83d\ude00\ud800","é"]`, `{"a":1,"\u0061":2,"a":3,"b":null,"b":null}`, `{"\u0000":1}`,
		`["\\u0000"]`, `[["\u0000"],1]`, curatorRecord, "[" + strings.Repeat("1,", 100) + "2]",
		``, `01`, `1.`, `-`, `+1`, `nul`, `1 2`, `[1,]`, `[,1]`, `[1 2]`, `[1}`, `[1`, `{"a"}`, `{"a" 1}`, `{a":1}`, `{"a":1,}`, `{}}`,
		`"a`, `"\`, `"\x"`, "\"\n\"", "\"\xff\"", "\f1",
		strings.Repeat("[", 32) + strings.Repeat("]", 32), strings.Repeat(`{"a":`, 33) + "1" + strings.Repeat("}", 33),
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var reader recordReader
		got := plainValue(reader.parse(text))
		if text = withoutByteOrderMark(text); !utf8.Valid(text) || !json.Valid(text) {
			if !reader.isBad {
				t.Errorf("%q is accepted", text)
			}
			return
		}
		tokens := json.NewDecoder(bytes.NewReader(text))
		tokens.UseNumber()
		want, isAllowed := referenceValue(tokens, 0)
		if reader.isBad == isAllowed || isAllowed && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v and isBad %v, want %#v", text, got, reader.isBad, want)
		}
	})
}

func TestDecodingARecordAllocatesLittle(t *testing.T) {
	data := recordWith(`,"state":"passing","weight":100,"tags":["http","prod"],"metadata":{"version":"1.2.3"}`)
	if count := testing.AllocsPerRun(100, func() { decodeRecord("id", data) }); count > 6 {
		t.Errorf("%v allocations", count)
	}
}

func TestNameCharactersAgreeWithTheirPattern(t *testing.T) {
	for c := range 256 {
		if name := string([]byte{'a', byte(c)}); hasNameCharacters(name) == notInName.MatchString(name) {
			t.Errorf("they differ for %q", name)
		}
	}
}
