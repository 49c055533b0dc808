package provider

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonstring"
)

// agreesWithPlainWalks holds all that a layout has to what the functions without one find.
func agreesWithPlainWalks(t *testing.T, b []byte) {
	var l layout
	if got, want := l.read(b), json.Valid(b); got != want {
		t.Fatalf("%q: valid is %v, and json.Valid %v", b, got, want)
	} else if !want {
		return
	}
	for _, s := range l.texts {
		if s.end != jsonstring.End(b, s.start) || s.tokens >= 0 && s.tokens != Estimate(b[s.start+1:s.end-1]) {
			t.Fatalf("%q has the text %+v", b, s)
		}
	}
	n := 0
	_ = members(b, func(name, value []byte) bool {
		if m := l.members[n]; string(b[m.name.start:m.name.end]) != `"`+string(name)+`"` || string(b[m.value.start:m.value.end]) != string(value) {
			t.Fatalf("%q has %+v for the member %s", b, m, name)
		}
		with, without := prompt{layout: l}, prompt{}
		if with.read(value, true) != without.read(value, true) || !reflect.DeepEqual(with.prefixes, without.prefixes) {
			t.Fatalf("%q has the prefixes %v, want %v", value, with.prefixes, without.prefixes)
		}
		n++
		return n <= maxNames
	})
	with, without := walkReferences(b, l.cursor(b), nil), walkReferences(b, textCursor{}, nil)
	if n != len(l.members) || !reflect.DeepEqual(with.found, without.found) {
		t.Fatalf("%q has %d members, want %d; references %v, want %v", b, len(l.members), n, with.found, without.found)
	}
}

func TestALayoutAgreesWithPlainWalks(t *testing.T) {
	good := []string{"word", "Camel", " ", "   ", "1234", ".", `\n`, `\\`, `\"`, `\/`, `\u00e9`, `\uD83D`, `\uaB1c`, "é", "😀", strings.Repeat("A", 300)}
	bad := []string{`\`, `\x`, `\u12`, `\u`, "\n", "\x00", `"`}
	r := rand.New(rand.NewPCG(1, 2))
	text := func() string {
		parts := make([]string, 1+r.IntN(1<<r.IntN(9)))
		for i, kinds := 0, 1+r.IntN(len(good)); i < len(parts); i++ {
			parts[i] = good[r.IntN(kinds)]
		}
		if r.IntN(8) == 0 {
			parts[r.IntN(len(parts))] = bad[r.IntN(len(bad))]
		}
		return `"` + strings.Join(parts, "") + `"`
	}
	for range 3000 {
		agreesWithPlainWalks(t, []byte(` {"e":{ },"messages" : [{"content":`+text()+`,"input":{"a":`+text()+`}},{"file_id":`+text()+`}] ,`+text()+`:[],"n":1 ,"z":`+text()+`}`))
	}
}

func FuzzLayout(f *testing.F) {
	f.Add([]byte(everyForm))
	f.Add([]byte(`{"a":[{"text":"` + strings.Repeat(`a \u00e9\\\"b\n`, 30) + `"}],"b":{}}`))
	f.Fuzz(agreesWithPlainWalks)
}
