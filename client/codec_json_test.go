package client

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

// fillIn gives every field, also one that is added later, a value or none.
func fillIn(r *rand.Rand, v reflect.Value, text string) {
	if r.IntN(5) == 0 {
		return
	}
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	switch v.Interface().(type) {
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(r.Int64N(3e11), r.Int64N(3)*1e6).In(time.FixedZone("", r.IntN(3)*1800))))
		return
	case json.Number:
		v.SetString(pick("0", "17", "17", "-1", "1.5e3", "99999999999999999999", pick("0", "1", "007", "+1", text)))
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(pick("a", "gpt-4o", "b c", "<é\"\\\n\xff\u2028\x7f", text))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int64:
		v.SetInt(int64(r.Uint64()) >> r.IntN(64))
	case reflect.Interface:
		v.Set(reflect.ValueOf([]any{int64(7), 0.5, text, map[string]any{"b": 1, "a": text}}[r.IntN(4)]))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillIn(r, v.Elem(), text)
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillIn(r, field, text)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(3), 2))
		for i := range v.Len() {
			fillIn(r, v.Index(i), text)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range r.IntN(4) {
			name, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fillIn(r, name, text)
			fillIn(r, value, text)
			v.SetMapIndex(name, value)
		}
	default:
		panic(v.Type())
	}
}

func writesAsTheLibrary(t *testing.T, seed uint64, text string) {
	for _, v := range []any{new(Event), new(CheckRequest), new(QuoteRequest), new(quoteRequests)} {
		fillIn(rand.New(rand.NewPCG(seed, 0)), reflect.ValueOf(v).Elem(), text)
		got, err := marshalJSON(v)
		want, wantErr := json.Marshal(v)
		if (err == nil) != (wantErr == nil) || err == nil && string(got) != string(want) {
			t.Fatalf("seed %d:\n%s, %v; want\n%s, %v", seed, got, err, want, wantErr)
		}
	}
}

func TestEveryFieldIsWrittenAsByEncodingJSON(t *testing.T) {
	for seed := range uint64(2000) {
		writesAsTheLibrary(t, seed, "{")
	}
}

func FuzzWriteJSON(f *testing.F) {
	f.Add(uint64(1), "text")
	f.Fuzz(writesAsTheLibrary)
}

var plainResponses = map[string]any{
	`{"allowed":true,"code":"ok","reservation":"rsv_1","expires_at":"2026-11-22T10:00:00.123Z","priced":true,"remaining":{"usd":10,"requests":0},"warnings":[],"index":70}`: new(CheckResponse),
	`{"usd":1500,"priced":true,"price_version":3,"price_model":"gpt-4o"}`:                                                                                                   new(Quote),

	`{"items":[{"allowed":true,"code":"ok","remaining":{"usd":10}},null,{"allowed":true,"code":"ungoverned"}]}`: new(independentDecisions),
}

func readsAsTheLibrary(t *testing.T, data []byte) {
	for _, kind := range plainResponses {
		got, want := reflect.New(reflect.TypeOf(kind).Elem()).Interface(), reflect.New(reflect.TypeOf(kind).Elem()).Interface()
		if readPlain(data, got) && json.Unmarshal(data, want) != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: got %+v, want %+v", data, got, want)
		}
	}
}

func TestPlainResponsesAreReadAsByEncodingJSON(t *testing.T) {
	for text, kind := range plainResponses {
		if !readPlain([]byte(text), reflect.New(reflect.TypeOf(kind).Elem()).Interface()) {
			t.Errorf("%s is left to encoding/json", text)
		}
		for i := range len(text) + 1 {
			readsAsTheLibrary(t, []byte(text[:i]))
			for _, c := range []string{"", "0", "9", "-", ",", `"`, `\`, "}", "{", ":", " ", "A", "\xff"} {
				readsAsTheLibrary(t, []byte(text[:i]+c+text[i:]))
				readsAsTheLibrary(t, []byte(text[:i]+c+text[min(i+1, len(text)):]))
			}
		}
	}
}

func FuzzReadPlain(f *testing.F) {
	for text := range plainResponses {
		f.Add([]byte(text))
	}
	f.Fuzz(readsAsTheLibrary)
}
