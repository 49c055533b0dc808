package provider

import (
	"bytes"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
)

// Some providers state a call's cost beside its usage; fields.go lists them. A caller who pays in credits must not read it.

var (
	costWord  = []byte("cost")
	dataField = []byte("data:")
)

// WithoutCost returns a whole response without the cost that it states. It does not change body.
func WithoutCost(body []byte) []byte {
	if !bytes.Contains(body, costWord) {
		return body
	}
	return withoutCostMembers(body, inResponse)
}

// EventsWithoutCost is WithoutCost for whole lines of server-sent events.
func EventsWithoutCost(events []byte) []byte {
	if !bytes.Contains(events, costWord) {
		return events
	}
	var out []byte
	for line := range bytes.Lines(events) {
		if data, isData := bytes.CutPrefix(line, dataField); isData {
			out = append(out, dataField...)
			line = withoutCostMembers(data, inEvent)
		}
		out = append(out, line...)
	}
	return out
}

// ResultWithoutCost is WithoutCost for a line of a batch's output file.
func ResultWithoutCost(line []byte) []byte {
	if !bytes.Contains(line, costWord) {
		return line
	}
	return withoutCostMembers(line, inResult)
}

// costPlace says which object withoutCostMembers reads. It goes no deeper than usage, so a model's output stays as it is.
type costPlace int

const (
	inEvent costPlace = iota
	inResult
	inResponse
	inUsage
)

// withoutCostMembers returns text itself unless that is a JSON object which states a cost.
func withoutCostMembers(text []byte, place costPlace) []byte {
	var kept [][]byte
	isChanged := false
	err := jsonscan.Members(text, func(name, value []byte) bool {
		next := value
		key := string(name)
		mayBeCost := bytes.Contains(name, costWord) || key == "pydantic_ai_gateway"
		switch {
		case key == "cost", place == inUsage && mayBeCost:
			isChanged = true
			return true
		case key == "usage" && place != inUsage:
			next = withoutCostMembers(value, inUsage)
		case place == inResult && key == "response":
			next = withoutCostMembers(value, inResult)
		case place == inResult && key == "body", place == inEvent && key == "response", place == inEvent && key == "message":
			next = withoutCostMembers(value, inResponse)
		}
		isChanged = isChanged || len(next) != len(value)
		kept = append(kept, slices.Concat([]byte(`"`), name, []byte(`":`), next))
		return true
	})
	if err != nil || !isChanged {
		return text
	}
	const space = " \t\r\n"
	before := text[:jsonscan.Space(text, 0)]
	after := text[len(bytes.TrimRight(text, space)):]
	return slices.Concat(before, []byte("{"), bytes.Join(kept, []byte(",")), []byte("}"), after)
}
