package preview

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// fieldClass says what a field of a policy means to Policy.OnlyLimits and to the comparison of callers' policies.
type fieldClass struct {
	restricts bool // OnlyLimits is false for a policy with the field
	compared  bool // the comparison sees the field come or go
	fields    []string
}

var fieldClasses = []fieldClass{
	{restricts: true, compared: true, fields: []string{
		"Strict", "RefuseUnpricedTools", "ForbidChildKeys", "ConfineObjects", "OwnNames", "ForbidPremiumTiers", "MaxKeyDays",
		"Models", "IPs", "Members", "Tools", "Providers", "Guardrails",
	}},
	// It states the default, which AllowUnpriced lifts all the same.
	{restricts: true, fields: []string{"RefuseUnpriced"}},
	// Rates.
	{compared: true, fields: []string{"RateLimits", "Concurrent"}},
	// They lift a protection that every account has.
	{compared: true, fields: []string{"AllowUnpriced", "ShareObjects", "AnyNames"}},
	// Amounts, and how they are reserved. The preview compares the budgets that result from them.
	{fields: []string{"Budgets", "Allowance", "FullHold"}},
	// They say where the other fields apply.
	{fields: []string{"Observe", "Default", "ModelsExcept"}},
	// They say what becomes of a call that is refused.
	{fields: []string{"WaitForApproval", "WaitOwnKeysOnly", "Fallbacks"}},
	// They are no rules.
	{fields: []string{"ID", "Account", "Name", "Home", "Deferred", "Version", "CreatedAt", "UpdatedAt", "ObservedUntil"}},
}

// policyWith returns a policy that has only one field set.
func policyWith(field string) *access.Policy {
	p := new(access.Policy)
	lists := access.Lists{Block: []string{"x"}}
	samples := []any{
		true, "x", 1, int64(1), uint64(1), []string{"x"}, lists, &lists,
		[]access.RateLimit{{Capability: "requests", Limit: 1, Every: "minute"}},
	}
	value := reflect.ValueOf(p).Elem().FieldByName(field)
	at := slices.IndexFunc(samples, func(sample any) bool { return reflect.TypeOf(sample) == value.Type() })
	switch {
	case at >= 0:
		value.Set(reflect.ValueOf(samples[at]))
	case value.Kind() == reflect.Slice:
		value.Set(reflect.MakeSlice(value.Type(), 1, 1))
	default:
		value.Set(reflect.New(value.Type().Elem()))
	}
	return p
}

// comparedRules returns all that the comparison reads of a caller with these policies.
func comparedRules(policies ...*access.Policy) string {
	c := new(caller)
	for _, p := range policies {
		c.policies = append(c.policies, boundPolicy{Policy: p})
	}
	p := &run{scope: change.Scope{Decimals: func(string) int { return 0 }}}
	rules := fmt.Sprint(p.restrictions(&rulesInEffect{guardrails: map[string]*gateway.Guardrail{"x": {ID: "x"}}}, c))
	for _, list := range nameLists {
		rules += fmt.Sprint(list.of(c))
	}
	return rules
}

func TestEachFieldOfAPolicyIsClassified(t *testing.T) {
	t.Parallel()
	lifting := &access.Policy{AllowUnpriced: true, ShareObjects: true, AnyNames: true}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[access.Policy]()) {
		at := slices.IndexFunc(fieldClasses, func(c fieldClass) bool { return slices.Contains(c.fields, field.Name) })
		if at < 0 {
			t.Errorf("%s is new: decide what Policy.OnlyLimits and run.restrictions make of it, and add it to fieldClasses", field.Name)
			continue
		}
		class, p := fieldClasses[at], policyWith(field.Name)
		if restricts := !p.OnlyLimits(schema.LatestVersion); restricts != class.restricts {
			t.Errorf("OnlyLimits takes %s as a restriction: %t, want %t", field.Name, restricts, class.restricts)
		}
		compared := comparedRules(p) != comparedRules() || comparedRules(lifting, p) != comparedRules(lifting)
		if compared != class.compared {
			t.Errorf("the preview compares %s: %t, want %t", field.Name, compared, class.compared)
		}
	}
}
