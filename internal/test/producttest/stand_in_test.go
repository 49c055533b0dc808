package producttest

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// priced returns an entry of OpenAI's that costs a part of what the model large does.
func priced(divisor float64) object {
	large := oracle.Prices["large"]
	return object{
		"litellm_provider":      "openai",
		"input_cost_per_token":  float64(large.Input) / divisor / 1e9,
		"output_cost_per_token": float64(large.Output) / divisor / 1e9,
	}
}

// wantBillAt compares the ledger and the budget with the provider's bill at priced(divisor).
func (c *cell) wantBillAt(divisor int64) {
	c.t.Helper()
	var billed, booked int64
	for _, b := range c.mock.Bills() {
		billed += b.Usage["input_tokens"]*oracle.Prices["large"].Input + b.Usage["output_tokens"]*oracle.Prices["large"].Output
	}
	for _, line := range list[client.LedgerLine](c.tenant, "/ledger") {
		booked += line.Usage["usd"]
		c.expect(slices.Contains(line.Uncertain, "price.stand_in"), "a line has the marks %v", line.Uncertain)
	}
	used := list[client.Balance](c.tenant, "/balances")[0].Used
	c.expect(billed > 0 && booked == billed/divisor && used == booked, "billed %d, booked %d, used %d", billed/divisor, booked, used)
}

func TestANewModelIsLimitedAndCorrectedOnEveryTransport(t *testing.T) {
	scripts := map[string]func(c *cell, model string){
		"corrected": func(c *cell, model string) {
			c.budget("web", 1)
			c.passes(modelCall{model: model})
			c.passes(modelCall{model: model})
			time.Sleep(5 * time.Second)
			c.wantBillAt(1)
			c.insist(http.MethodPatch, "/v1/prices", object{model: priced(2)}, nil)
			time.Sleep(5 * time.Second)
			c.wantBillAt(2)
		},
		"limited": func(c *cell, model string) {
			c.budget("web", 0.01)
			c.stopsAt(0.01, modelCall{model: model, text: longAnswer.text})
		},
		"strict": func(c *cell, model string) {
			c.budget("web", 1)
			c.setPolicy(object{"strict": true})
			c.refuses(modelCall{model: model}, client.CodeModelUnpriced)
		},
		"hosted": func(c *cell, _ string) {
			c.budget("web", 1)
			c.refuses(modelCall{model: "oak-1"}, client.CodeModelUnpriced)
		},
		"allowed": func(c *cell, model string) {
			c.setPolicy(object{"models": object{"allow": []string{"oak-1"}}})
			c.refuses(modelCall{model: model}, client.CodeModelBlocked)
		},
	}
	within(t, "", func(a *tenant) {
		a.insist(http.MethodPatch, "/v1/prices", object{"oak-1": priced(1)}, nil)
		rig := newControlRig(a.run)
		var cells []*cell
		for name, script := range scripts {
			for _, by := range transports {
				model := fmt.Sprintf("oak-1-%d-01-01", 2031+len(cells))
				c := rig.newCell(t, len(cells), control{name: name, holds: func(c *cell) { script(c, model) }}, by)
				p := rig.providers.Providers(c.name)[0]
				p.Preset, p.StandInPrices = "openai", new(true)
				p.OwnPrices = new(name == "hosted")
				rig.providers.Store(c.name, []gateway.Provider{p})
				cells = append(cells, c)
			}
		}
		var running sync.WaitGroup
		for _, c := range cells {
			running.Go(c.judge)
		}
		running.Wait()
	})
}
