package schema

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// everyField gives every field of what v points to a value that is not zero.
func everyField(t *testing.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			everyField(t, field)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 20, 20)) // more than a short list holds
		for i := range v.Len() {
			everyField(t, v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), reflect.ValueOf("value"))
	case reflect.String:
		v.SetString("a text of more than thirty-one bytes: that is where msgpack's short ones end")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(-1 << 40)
	case reflect.Int32:
		v.SetInt(-1 << 20)
	case reflect.Uint8:
		v.SetUint(200)
	case reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(60_000)
	default:
		t.Fatalf("%s is of a kind that no stored value has", v.Type())
	}
}

func TestAHotValueIsReadWithEveryField(t *testing.T) {
	r := FastDecoder{Words: InternedWords{}}
	readsAll(t, &r, (*FastDecoder).Entity)
	readsAll(t, &r, (*FastDecoder).Assignment)
}

func readsAll[T any](t *testing.T, r *FastDecoder, read func(*FastDecoder, *T)) {
	t.Helper()
	var full, empty T
	everyField(t, reflect.ValueOf(&full).Elem())
	for _, want := range []T{full, empty} {
		value, err := EncodeValue(&want)
		if err != nil {
			t.Fatal(err)
		}
		var got T
		everyField(t, reflect.ValueOf(&got).Elem())
		if err := DecodeFast(r, value, &got, read); err != nil {
			t.Fatalf("%T: %v", want, err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%T (-stored +read):\n%s", want, diff)
		}
		for n := range value {
			_ = DecodeFast(r, value[:n], &got, read) // an error, or nothing worse
		}
	}
}
