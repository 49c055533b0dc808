package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// CommitUsage is Commit with the usage of a response as the OpenAI, Anthropic or Google SDK returns it, or as a
// json.RawMessage. It is read as the gateway reads it. For a stream, pass the usage of each event that has one: later
// amounts replace earlier ones. If there is no usage at all, the reserved amount is charged.
//
// Your own metrics keep their reserved amounts, unless they follow cost. To state an amount, pass a FixedUsage too.
func (r *Reservation) CommitUsage(ctx context.Context, usage ...any) error {
	r.mu.Lock()
	e := Event{Usage: maps.Clone(r.request.Usage), Basis: BasisHeld, Conditions: r.request.Conditions}
	if len(e.Usage) == 0 {
		e.Usage = Usage{"requests": 1}
	}
	for capability, amount := range r.grown {
		e.Usage[capability] += amount
	}
	model := r.request.Model
	r.mu.Unlock()
	fixed := fixedPrice{reserved: maps.Clone(e.Usage), derived: r.decision.Derived, stated: Usage{}}
	fields, err := usageFields(usage, &fixed)
	if err != nil {
		return err
	}
	if len(fields) > 0 {
		if err := e.readUsage(fields); err != nil {
			return err
		}
	}
	fixed.addTo(&e, model)
	return r.CommitEvent(ctx, e)
}

// usageFields merges usage objects. The SDKs' structs have zeros for the fields that an event leaves out.
// The amounts that the caller states go to fixed.
func usageFields(usage []any, fixed *fixedPrice) (map[string]json.RawMessage, error) {
	merged := map[string]json.RawMessage{}
	for _, u := range usage {
		if stated, ok := u.(FixedUsage); ok {
			maps.Copy(fixed.stated, stated)
			continue
		}
		var fields map[string]json.RawMessage
		text, err := json.Marshal(u)
		if err == nil {
			err = json.Unmarshal(text, &fields)
		}
		if err != nil {
			return nil, fmt.Errorf("a %T is not a provider's usage: %w", u, err)
		}
		fixed.takeStated(fields)
		for name, value := range fields {
			if !isZeroJSON(value) {
				merged[name] = value
			}
		}
	}
	return merged, nil
}

func isZeroJSON(text json.RawMessage) bool {
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) == nil {
		return !slices.ContainsFunc(slices.Collect(maps.Values(members)), func(m json.RawMessage) bool { return !isZeroJSON(m) })
	}
	return slices.Contains([]string{"0", `""`, "[]", "false"}, string(text))
}

// readUsage sets the event's amounts, and what else a usage object says of their price.
func (e *Event) readUsage(fields map[string]json.RawMessage) error {
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return fields[name] != nil })
	}
	path, member := "/v1/chat/completions", "usage"
	switch {
	case has("promptTokenCount", "totalTokenCount"):
		path, member = "/v1beta/models/m:generateContent", "usageMetadata"
	case has("prompt_tokens", "total_tokens"):
	case has("seconds"):
		path = "/v1/audio/transcriptions"
	case has("input_tokens", "output_tokens", "iterations"):
		path = "/v1/messages"
	default:
		return errors.New("the usage has no amounts: pass a response's Usage or UsageMetadata, not the response")
	}
	body, err := json.Marshal(map[string]any{member: fields})
	if err != nil {
		return err
	}
	request := &provider.Request{Endpoint: provider.Match(path)}
	a := provider.ReadAnswer(request, body)
	parts := a.Parts(request)
	main := parts[0]
	e.Usage, e.Basis, e.ServiceTier = amounts(main), "", knownTier(main.Tier)
	e.Speed, e.Region = cmp.Or(term(main.Speed), e.Speed), cmp.Or(term(main.Region), e.Region)
	for _, p := range parts[1:] {
		part := Part{Model: p.Model, ServiceTier: knownTier(p.Tier), Usage: amounts(p), Speed: term(p.Speed), Region: term(p.Region)}
		delete(part.Usage, "requests")
		e.Parts = append(e.Parts, part)
	}
	if a.CostStated {
		e.CostStated, e.Usage["usd"] = true, a.Cost
	}
	if e.Uncertain = a.Uncertain; len(e.Uncertain) > 0 {
		e.ProviderUsage = a.Reported()
	}
	return nil
}
