package provider

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func agreesOnValidity(t *testing.T, b []byte) {
	if got, want := valid(b), json.Valid(b); got != want {
		t.Fatalf("%.200q: valid is %v, and json.Valid %v", b, got, want)
	}
}

const everyForm = ` {"a":[true,false,null,-0.5e+10,12E3,0,{},[ ]],"long enough for three words":"\"\\\/\b\f\n\r\t\u00e9\uD83D é","b" : {"c":[[1] , ""]}} `

func FuzzValid(f *testing.F) {
	for _, s := range []string{everyForm, ``, `1`, `-`, `01`, `1.`, `1e`, `"\u12"`, `[1,]`, `{"a":1,}`, `{,}`, `[}`, `{]`, `{1:2}`, `{} {}`, `nul`, "\"\xff\x7f\""} {
		f.Add([]byte(s))
	}
	f.Fuzz(agreesOnValidity)
}

func TestValidAgreesAfterEveryChangeOfOneByte(t *testing.T) {
	b := []byte(everyForm)
	if !valid(b) {
		t.Fatalf("%s is refused", b)
	}
	for i := range b {
		agreesOnValidity(t, b[:i])
		agreesOnValidity(t, append(bytes.Clone(b[:i]), b[i+1:]...))
		for c := range 256 {
			changed := bytes.Clone(b)
			changed[i] = byte(c)
			agreesOnValidity(t, changed)
			agreesOnValidity(t, append(changed[:i+1], b[i:]...))
		}
	}
}

func TestValidAgreesOnDepth(t *testing.T) {
	for _, depth := range []int{maxValidDepth - 1, maxValidDepth, maxValidDepth + 1} {
		agreesOnValidity(t, []byte(strings.Repeat("[", depth)+strings.Repeat("]", depth)))
		agreesOnValidity(t, []byte(strings.Repeat(`{"a":`, depth)+"1"+strings.Repeat("}", depth)))
	}
}
