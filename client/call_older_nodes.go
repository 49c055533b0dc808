package client

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
)

// Nodes of cluster version 1 refuse the fields that came with parts. Nodes are upgraded first, but a
// gateway that meets an older one must lose nothing: a plain call goes in the older form, a check that
// this form cannot express is refused, and such an event waits.

var errOlderNode = errors.New("the node is older than this program and cannot price this call: upgrade the nodes")

// RefusesNewFields reports whether err is a node's refusal of a field that it does not know.
func RefusesNewFields(err error) bool {
	return errors.Is(err, ErrInvalidRequest) && strings.Contains(err.Error(), unknownField)
}

// RefusesNewFields reports whether the event was refused for a field that the node does not know.
func (r Rejection) RefusesNewFields() bool {
	return r.Code == ErrInvalidRequest.Code && strings.Contains(r.Detail, unknownField)
}

const unknownField = "is not a known field"

// onlyNames reports whether an older node, which prices by the model's own name, can do without c.
func (c Conditions) onlyNames() bool {
	c.PriceAs = nil
	return c.empty()
}

func olderCheck(c CheckRequest) (CheckRequest, error) {
	if c.OutputLimit != 0 { // while there is a node of 0.9.0, no reservation has it
		c.OutputLimit = 0
		return c, nil
	}
	if c.OnExpiry != nil && c.OnExpiry.Estimate != "" { // while there is a node of 0.8.0, nothing follows it
		c.OnExpiry = &OnExpiry{EventID: c.OnExpiry.EventID}
		return c, nil
	}
	if c.Provider != "" || c.Standing != "" { // while there is a node of 0.5.0, no policy has lists of providers, and no reservation stands
		c.Provider, c.Standing = "", ""
		return c, nil
	}
	if c.Repeated { // a node of 0.4.0 knows all the other fields
		c.Repeated = false
		return c, nil
	}
	c.Alternatives = slices.DeleteFunc(slices.Clone(c.Alternatives), isServedAlternative) // it has no budgets for models
	if len(c.Parts)+len(c.Alternatives) > 0 || !c.Conditions.onlyNames() {
		return c, errors.Join(ErrUnavailable, errOlderNode)
	}
	c.Conditions = Conditions{}
	return c, nil
}

// inOlderForms asks with c, and with ever older forms of it while the node refuses a field.
func inOlderForms[T any](c CheckRequest, ask func(CheckRequest) (T, error)) (answer T, err error) {
	const forms = 5 // that olderCheck has
	answer, err = ask(c)
	for range forms {
		if !RefusesNewFields(err) {
			break
		}
		if c, err = olderCheck(c); err == nil {
			answer, err = ask(c)
		}
	}
	return answer, err
}

// check is Client.Check for a node of any release.
func (t *Transport) check(ctx context.Context, c CheckRequest) (*CheckResponse, error) {
	return inOlderForms(c, func(c CheckRequest) (*CheckResponse, error) { return t.Client.Check(ctx, c) })
}

// Plain returns e without the fields that nodes of cluster version 1 refuse. It reports false if e would
// then lose a part, a price or a mark.
func (e Event) Plain() (Event, bool) {
	ok := len(e.Parts)+len(e.Uncertain) == 0 && e.Conditions.onlyNames() && (e.ServedModel == "" || pricename.IsSnapshot(e.ServedModel, e.Model))
	e.Subjects = nil // such a cluster keeps none
	e.Conditions, e.ServedModel, e.Parts, e.CostStated, e.Uncertain, e.ProviderUsage = Conditions{}, "", nil, false, nil, nil
	return e, ok
}
