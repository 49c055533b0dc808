package client

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// The client does not read a provider's usage. It sends the numbers and a few labels, and the node reads them as the gateway
// does. The hazard is a caller who passes a whole response: no text of it may leave the process.

// maxRawUsageDepth is how many levels of objects and lists are sent.
const maxRawUsageDepth = 5

var (
	rawUsageKey   = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]{0,63}$`)
	rawUsageLabel = regexp.MustCompile(`^[A-Za-z0-9_.:/@-]{1,128}$`)
	// labelKeys are the folded names of the strings that can change a price.
	labelKeys = []string{"type", "model", "modality", "ttl", "speed", "servicetier", "traffictype", "inferencegeo"}
)

// CommitUsage is Commit with the usage of a response as a provider's SDK or a framework returns it, or as a
// json.RawMessage. Only its numbers and known labels are sent, and the node reads them as the gateway does. For a stream,
// pass the usage of each event that has one: later amounts replace earlier ones.
//
// If there is no usage at all, the reserved amount is charged. So it is if the node does not know the usage's form, and the
// error is then a *RejectedError with the code usage_unknown.
//
// Your own metrics keep their reserved amounts, unless they follow cost. To state an amount, pass a FixedUsage too.
func (r *Reservation) CommitUsage(ctx context.Context, usage ...any) error {
	fixed := fixedPrice{reserved: r.reservedUsage(), derived: r.decision.Derived, stated: Usage{}}
	e := Event{Usage: Usage{}, RawUsage: mergeReports(usage, &fixed)}
	if e.RawUsage == nil {
		e.Usage = maps.Clone(fixed.reserved)
		e.Parts = cloneParts(r.request.Parts)
		e.Basis = BasisHeld
	}
	r.mu.Lock()
	model := r.request.Model
	r.mu.Unlock()
	fixed.addTo(&e, model)
	return r.CommitEvent(ctx, e)
}

// mergeReports returns the raw usage of a call, or nil if it has none. The amounts that the caller states go to fixed.
func mergeReports(reports []any, fixed *fixedPrice) map[string]any {
	merged := map[string]any{}
	isReported := false
	for _, report := range reports {
		if stated, ok := report.(FixedUsage); ok {
			maps.Copy(fixed.stated, stated)
			continue
		}
		fields, isNull := usageObject(report)
		if isNull {
			continue
		}
		statesAmounts := fixed.takeStated(fields)
		// An SDK's struct has zeros for the fields that a response leaves out.
		isStruct := reflect.Indirect(reflect.ValueOf(report)).Kind() == reflect.Struct
		filter := usageFilter{dropsZeros: isStruct}
		mergeUsage(merged, filter.object(fields, 1))
		saysNothingKnown := !isStruct && !filter.sawZero && !statesAmounts
		isUnknown := fields == nil || saysNothingKnown
		isReported = isReported || filter.sawAmount || isUnknown
	}
	switch {
	case !isReported:
		return nil
	case len(merged) == 0:
		return map[string]any{"unknown": int64(1)} // an empty map would be left out, and the call would be free
	}
	return merged
}

// usageObject returns the members of a report, or those of its usage if it is a whole response. It returns nil for a
// report that is no object.
func usageObject(report any) (fields map[string]any, isNull bool) {
	text, err := json.Marshal(report)
	if err != nil {
		return nil, false
	}
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		return nil, false
	}
	response, _ := value.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(response)) {
		if name := foldKey(key); name == "usage" || name == "usagemetadata" {
			value = response[key]
			if value != nil {
				break
			}
		}
	}
	fields, _ = value.(map[string]any)
	return fields, value == nil
}

// foldKey makes a key's spellings in snake, camel and Pascal case alike.
func foldKey(key string) string { return strings.ToLower(strings.ReplaceAll(key, "_", "")) }

// usageFilter keeps the numbers and the known labels of decoded JSON. Its numbers are int64 or float64.
type usageFilter struct {
	dropsZeros bool
	sawZero    bool
	sawAmount  bool // a number that is not zero
}

func (f *usageFilter) object(fields map[string]any, depth int) map[string]any {
	kept := map[string]any{}
	for key, value := range fields {
		if !rawUsageKey.MatchString(key) {
			continue
		}
		if value := f.value(key, value, depth+1); value != nil {
			kept[key] = value
		}
	}
	return kept
}

// value returns nil if nothing is kept. depth is the level that an object or a list would have.
func (f *usageFilter) value(key string, value any, depth int) any {
	switch value := value.(type) {
	case json.Number:
		return f.number(value)
	case string:
		if slices.Contains(labelKeys, foldKey(key)) && rawUsageLabel.MatchString(value) {
			return value
		}
	case map[string]any:
		if depth > maxRawUsageDepth {
			return nil
		}
		if kept := f.object(value, depth); len(kept) > 0 {
			return kept
		}
	case []any:
		var kept []any
		for _, item := range value {
			if _, isObject := item.(map[string]any); !isObject {
				continue
			}
			if item := f.value(key, item, depth+1); item != nil {
				kept = append(kept, item)
			}
		}
		if len(kept) > 0 {
			return kept
		}
	}
	return nil
}

func (f *usageFilter) number(text json.Number) any {
	n, err := text.Float64()
	switch {
	case err != nil:
		return nil
	case n != 0:
		f.sawAmount = true
	case f.dropsZeros:
		return nil
	default:
		f.sawZero = true
	}
	if whole, err := text.Int64(); err == nil {
		return whole
	}
	if n == math.Trunc(n) && math.Abs(n) < 1<<53 {
		return int64(n)
	}
	return n
}

// mergeUsage adds a later report of a stream. Objects are merged, and a zero replaces nothing.
func mergeUsage(earlier, later map[string]any) {
	for key, value := range later {
		before, isKnown := earlier[key]
		beforeObject, wasObject := before.(map[string]any)
		object, isObject := value.(map[string]any)
		switch {
		case wasObject && isObject:
			mergeUsage(beforeObject, object)
		case !isKnown || value != int64(0):
			earlier[key] = value
		}
	}
}

// cloneRawUsage copies the objects and lists of an event's RawUsage.
func cloneRawUsage(value any) any {
	switch value := value.(type) {
	case map[string]any:
		clone := maps.Clone(value)
		for key, member := range clone {
			clone[key] = cloneRawUsage(member)
		}
		return clone
	case []any:
		clone := slices.Clone(value)
		for i, item := range clone {
			clone[i] = cloneRawUsage(item)
		}
		return clone
	}
	return value
}
