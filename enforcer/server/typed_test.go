package server

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var (
	someTexts = []string{
		"a", "end_user", "flex", "0.85", "10.1.2.3", "::ffff:10.1.2.3", "fe80::1%eth0", "é<\"", "", "a\nb", "\xff", "bk_" + strings.Repeat("0", 49),
		strings.Repeat("x", 64), strings.Repeat("x", 65), strings.Repeat("x", 128), strings.Repeat("x", 129), strings.Repeat("x", 256), strings.Repeat("x", 257),
	}
	someNumbers = []int64{0, 1, -1, 999, 1000, 10_000, 10_001, 172_800_000, 172_800_001, schema.MaxAmount, schema.MaxAmount + 1}
	someLengths = []int{0, 1, 1, 1, 2, 2, 8, 9, 16, 17, 32, 33, 65}
)

// vary gives v, or one of its fields, a value from the lists above.
func vary(v reflect.Value, random *rand.Rand) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString(someTexts[random.IntN(len(someTexts))])
	case reflect.Int64:
		v.SetInt(someNumbers[random.IntN(len(someNumbers))])
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		vary(v.Elem(), random)
	case reflect.Struct:
		vary(v.Field(random.IntN(v.NumField())), random)
	case reflect.Slice:
		item := reflect.New(v.Type().Elem()).Elem()
		if part, ok := item.Addr().Interface().(*client.Part); ok && random.IntN(2) == 0 {
			part.Usage = client.Usage{"output_tokens": 1}
		}
		vary(item, random)
		for range someLengths[random.IntN(len(someLengths))] {
			v.Set(reflect.Append(v, item))
		}
	case reflect.Map:
		name, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		vary(name, random)
		vary(value, random)
		v.Set(reflect.MakeMap(v.Type()))
		for i := range someLengths[random.IntN(len(someLengths))] {
			v.SetMapIndex(reflect.ValueOf(name.String()+strings.Repeat("s", i)), value)
		}
	default:
		panic("vary does not know " + v.Type().String())
	}
}

// A new field of a request fails this test until typed.go reads it.
func TestATypedRequestIsReadAsItsJSON(t *testing.T) {
	random, usage := rand.New(rand.NewPCG(1, 2)), client.Usage{"input_tokens": 7, "output_tokens": 9, "requests": 1}
	taken := map[string]int{}
	for i := range 12_000 {
		var request any = &client.QuoteRequest{Model: "m", Usage: maps.Clone(usage)}
		switch i % 3 {
		case 0:
			request = &client.CheckRequest{Key: "bk_1", Model: "m", Usage: maps.Clone(usage), ReserveTTLMS: 60_000}
		case 1:
			request = &client.CheckRequest{Account: "acme", Entities: []string{"kim"}, Usage: maps.Clone(usage)}
		}
		for range 1 + random.IntN(2) {
			vary(reflect.ValueOf(request).Elem(), random)
		}
		typed := typedRequests.Get().(*typedRequest)
		if path := typed.read(request); path != "" {
			body, _ := json.Marshal(request)
			var fields map[string]any
			json.Unmarshal(body, &fields)
			for name := range fields {
				taken[path+" "+name]++
			}
			p, shown := acquireParser(), string(body)
			read := map[string]func([]byte, bool) (*enforcer.Call, error){pathCheck: p.check, pathQuote: p.quote}[path]
			want, err := read(body, false)
			if got := fmt.Sprint(typed.call); err != nil || len(p.problems) > 0 || p.missing.What != "" || got != fmt.Sprint(*want) {
				t.Fatalf("%s is read as\n%s, and its JSON as\n%v: %v %v", shown, got, *want, err, p.problems)
			}
			releaseParser(p)
		}
		typed.release()
	}
	for path, request := range map[string]reflect.Type{pathCheck: reflect.TypeFor[client.CheckRequest](), pathQuote: reflect.TypeFor[client.QuoteRequest]()} {
		for _, f := range reflect.VisibleFields(request) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" && taken[path+" "+name] == 0 {
				t.Errorf("no request to %s with %s was taken", path, name)
			}
		}
	}
}

// fillOut gives v and all its fields a value.
func fillOut(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("a")
	case reflect.Int, reflect.Int64:
		v.SetInt(7)
	case reflect.Uint8, reflect.Uint64:
		v.SetUint('a')
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillOut(v.Index(0))
	case reflect.Array:
		for i := range v.Len() {
			fillOut(v.Index(i))
		}
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillOut(field)
		}
	}
}

// A new field of a decision fails this test until typed.go passes it on.
func TestATypedDecisionIsWhatItsJSONSays(t *testing.T) {
	for i := range reflect.TypeFor[enforcer.Decision]().NumField() {
		d := enforcer.Decision{Allowed: true, Code: enforcer.CodeOK, ReservationN: 3}
		fillOut(reflect.ValueOf(&d.Reservation).Elem())
		fillOut(reflect.ValueOf(&d).Elem().Field(i))
		name, typed := reflect.TypeOf(d).Field(i).Name, new(typedRequest)
		if !typed.allowed(&d) {
			if name != "Warnings" && name != "UnknownEntities" && name != "ForeignEntities" && name != "ToolLists" {
				t.Errorf("a decision with %s is encoded", name)
			}
			continue
		}
		var w encoder
		w.decision(&d, false)
		want := new(client.CheckResponse)
		if err := json.Unmarshal(w.b, want); err != nil || !reflect.DeepEqual(typed.response, want) {
			t.Errorf("with %s: %+v, but its JSON is %s (%v)", name, typed.response, w.b, err)
		}
	}
}
