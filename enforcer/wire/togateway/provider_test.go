package togateway

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
)

// Each setting is tried alone, which shows a swap of two, and together with all before it.
func TestEverySettingOfAProviderSurvivesItsThreeConversions(t *testing.T) {
	all := client.Provider{StandInPrices: new(false)}
	for _, f := range reflect.VisibleFields(reflect.TypeOf(all)) {
		if f.Tag.Get("readOnly") != "" && f.Name != "ID" {
			continue
		}
		value := sampleOf(t, f)
		for _, x := range []*client.Provider{{StandInPrices: new(false)}, &all} {
			reflect.ValueOf(x).Elem().FieldByIndex(f.Index).Set(value)
			back := wire.Provider(wire.StoredProvider("acme", x))
			if back.Credential != "" || back.Headers != nil {
				t.Errorf("a secret is stored unsealed: %+v", back)
			}
			if back.Credential, back.Headers = x.Credential, x.Headers; !reflect.DeepEqual(&back, x) {
				t.Errorf("with %s, the store gives back %+v", f.Name, back)
			}
			got := reflect.ValueOf(Provider("acme", back)).FieldByName(f.Name)
			if !got.IsValid() || !reflect.DeepEqual(got.Interface(), value.Interface()) {
				t.Errorf("the gateway gets %s as %v", f.Name, got)
			}
		}
	}
}

func sampleOf(t *testing.T, f reflect.StructField) reflect.Value {
	name := `"` + f.Name + `"`
	for _, text := range []string{name, "[" + name + "]", `{"x":` + name + "}", "7", "true"} {
		if value := reflect.New(f.Type); json.Unmarshal([]byte(text), value.Interface()) == nil {
			return value.Elem()
		}
	}
	t.Fatalf("there is no sample for %s", f.Name)
	return reflect.Value{}
}
