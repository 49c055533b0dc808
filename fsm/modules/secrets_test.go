package modules

import (
	"reflect"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

// hasSealed reports whether a type leads to a field whose name says that it is sealed.
func hasSealed(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return hasSealed(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if strings.HasPrefix(f.Name, "Sealed") && f.Type == reflect.TypeFor[[]byte]() || hasSealed(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

func TestEveryModuleWithSealedSecretsCanDiscardThem(t *testing.T) {
	for _, m := range All() {
		_, holdsSecrets := m.(fsm.SecretHolder)
		_, holdsKeys := m.(fsm.KeyHolder)
		if sealed := hasSealed(reflect.TypeOf(m), map[reflect.Type]bool{}); sealed != (holdsSecrets || holdsKeys) {
			t.Errorf("%T has sealed fields: %t; it implements fsm.SecretHolder: %t", m, sealed, holdsSecrets)
		}
	}
}
