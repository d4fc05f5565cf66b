package wire

import "testing"

func TestAnEnteredArrayMayBeLongerShorterOrMissing(t *testing.T) {
	f := Decode(Array(4).Array(3).Uint(1).Uint(2).Array(1).Str("new").Array(1).Uint(3).Nil().Array(2).Uint(1 << 40).Uint(300))
	for _, want := range [][2]uint64{{1, 2}, {3, 0}, {}, {1 << 40, 300}, {}} {
		outer := f.Enter()
		got := [2]uint64{f.Uint(), f.Uint()}
		if f.Leave(outer); got != want || f.Err() != nil {
			t.Fatal(got, want, f.Err())
		}
	}
	f = Decode(Array(1).Uint(1))
	if f.Enter(); f.Err() == nil {
		t.Error("entered a number")
	}
}
