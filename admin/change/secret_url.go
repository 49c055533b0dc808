package change

import (
	"maps"
	"reflect"

	"github.com/bursar-dev/bursar/internal/secreturl"
)

// The tag secret:"url" masks a field for callers who cannot change its resource, in warnings and in dry runs. It gives
// the field a variable in files and exports. The resource's PUT calls api.KeepURL, and its audit document has an
// schema.SecretURL; the routes' generated test holds each marked field to all of that.

func isSecretURL(f reflect.StructField) bool { return f.Tag.Get("secret") == "url" }

// HasSecretURL reports whether a type is a resource with a marked URL.
func HasSecretURL(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for f := range t.Fields() {
		if isSecretURL(f) {
			return true
		}
	}
	return false
}

// SecretURLs returns the marked fields of a resource, which is a pointer to a wire type.
func SecretURLs(resource any) (all []*string) {
	for f, value := range reflect.ValueOf(resource).Elem().Fields() {
		if isSecretURL(f) {
			all = append(all, value.Addr().Interface().(*string))
		}
	}
	return all
}

// Masked returns a shallow copy of a resource, with masks for its marked URLs.
func (s *Setting) Masked(o Object) Object {
	masked := maps.Clone(o)
	for _, f := range s.Fields {
		if address, isGiven := o[f.Name].(string); f.SecretURL && isGiven {
			masked[f.Name] = secreturl.Mask(address)
		}
	}
	return masked
}
