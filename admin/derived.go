package admin

import (
	"fmt"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

func wireDerivation(d *fsm.Derivation) *client.FromCost {
	if d == nil {
		return nil
	}
	out := &client.FromCost{Rate: d.Rate.String()}
	for _, x := range d.Exceptions {
		out.Exceptions = append(out.Exceptions, client.RateException{Models: x.Models, Rate: x.Rate.String()})
	}
	return out
}

// domainDerivation reads the from_cost of the i-th capability of a request.
func domainDerivation(i int, x *client.FromCost) (d *fsm.Derivation, err error) {
	if x == nil {
		return nil, nil
	}
	if x.Rate == "" && len(x.Exceptions) == 0 {
		return &fsm.Derivation{End: true}, nil
	}
	rate := func(field, text string) fsm.CostRate {
		r, ok := fsm.ParseCostRate(text)
		if !ok && err == nil {
			err = invalidField(fmt.Sprintf("capabilities[%d].from_cost.%s", i, field), "is %q; write the units for one dollar as a decimal such as 100 or 0.5, with at most 9 digits on each side of the point", shown(text))
		}
		return r
	}
	d = &fsm.Derivation{Rate: rate("rate", x.Rate)}
	for n, e := range x.Exceptions {
		d.Exceptions = append(d.Exceptions, fsm.RateException{Models: fsm.NewModels(e.Models), Rate: rate(fmt.Sprintf("exceptions[%d].rate", n), e.Rate)})
	}
	return d, err
}
