package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestPricesAreAsOldAsTheirSource(t *testing.T) {
	builtin := &client.PriceCatalog{CreatedAt: time.Now(), PublishedAt: new(time.Now().Add(-200 * day))}
	imported := &client.PriceVersion{CreatedAt: time.Now().Add(-2 * day)}
	for _, c := range []struct {
		layers client.PriceLayers
		age    string
		warns  bool
	}{
		{client.PriceLayers{Builtin: builtin}, " are 200 days old", true},
		{client.PriceLayers{Builtin: builtin, Imported: imported}, " are 200 days old", true},
		{client.PriceLayers{Builtin: builtin, Imported: imported, RefreshURL: "https://prices.example"}, " are 2 days old", false},
		{client.PriceLayers{Imported: imported}, " are 2 days old", false},
	} {
		var r Report
		checkPriceAge(r.Check("prices", ""), c.layers)
		if said := fmt.Sprint(r.Findings); !strings.Contains(said, c.age) || strings.Contains(said, "prices refresh") != c.warns {
			t.Errorf("%+v: %s", c.layers, said)
		}
	}
}
