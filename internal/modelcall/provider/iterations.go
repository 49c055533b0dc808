package provider

import (
	"cmp"
	"slices"
)

// Anthropic's top-level usage covers only the attempt that made the message. usage.iterations also has
// what else was billed: advisors, compactions, and attempts that a model declined.
// https://platform.claude.com/docs/en/build-with-claude/refusals-and-fallback/server-side-fallback/pricing

// maxIterations bounds the entries that are read.
const maxIterations = 4096

type iterationKind int

const (
	unknownIteration iterationKind = iota
	attempt
	lastFallback
	advice
	compaction
)

var iterationKinds = map[string]iterationKind{
	"message": attempt, "fallback_message": lastFallback, "advisor_message": advice, "compaction": compaction,
}

// billedRefusals says by category whether a refusal before any output is billed.
// https://platform.claude.com/docs/en/build-with-claude/refusals-and-fallback/pricing
var billedRefusals = map[string]bool{
	"bio": true, "frontier_llm": true, "reasoning_extraction": true,
	"cyber": false, "cryptanalysis": false, "general_harms": false, "": false,
}

// unknownCategory stands for the category of a refusal that does not say it.
const unknownCategory = "unknown"

// category returns that of a stop_details or a fallback's trigger.
func category(refusal []byte) string {
	if value := member(refusal, "category"); value != nil {
		return unquote(value)
	}
	return unknownCategory
}

// billsRefusal reports whether a refusal before any output is billed. In doubt it is.
func billsRefusal(category string, m *marks) bool {
	billed, known := billedRefusals[category]
	if !known {
		m.add("refusal", category)
	}
	return billed || !known
}

type iteration struct {
	kind  iterationKind
	model string
	usage Usage
}

func readIterations(e *Endpoint, list []byte, m *marks) (all []iteration) {
	err := elements(list, func(value []byte) bool {
		r := readReport("usage.iterations", usageFields, value)
		m.addAll(r.unpriced)
		it := iteration{kind: iterationKinds[unquote(r.kind)], model: shortString(r.model), usage: r.usage(e, "", m)}
		if it.kind == unknownIteration && it.usage != (Usage{}) {
			m.add("usage.iterations", cmp.Or(unquote(r.kind), "type"))
		}
		all = append(all, it)
		return len(all) < maxIterations
	})
	if err != nil || len(all) == maxIterations {
		m.add("usage.iterations")
	}
	return all
}

// addIterations adds the parts that the top-level usage lacks.
func (a *Answer) addIterations(r *Request, m *marks) {
	served := len(a.iterations)
	if i := slices.IndexFunc(a.iterations, func(it iteration) bool { return it.kind == lastFallback }); i >= 0 {
		served = i
	}
	// Attempts belong to the top level from the last one backwards, while they are the serving model's
	// and it has tokens left for them.
	left, declined := a.Usage.Input+a.Usage.Output, -1
	for i, it := range slices.Backward(a.iterations) {
		if it.kind != attempt && it.kind != lastFallback {
			continue
		}
		tokens := it.usage.Input + it.usage.Output
		if i < served && served < len(a.iterations) && (it.model != a.iterations[served].model && it.model != "" || tokens > left) {
			declined = i
			break
		}
		left -= tokens
	}
	if left < 0 || len(a.tools.declines) > 0 && a.iterations == nil {
		m.add("usage.iterations")
	}
	a.addDeclined(r, a.iterations[:declined+1], m)
	for i, it := range a.iterations {
		p := a.terms(r)
		switch p.Usage = it.usage; {
		case it.kind == attempt, it.kind == lastFallback:
			continue
		case it.model != "" || it.kind == advice:
			p.Model, p.Asked, p.Speed = it.model, r.advisor().Model, ""
		case i < declined:
			p.Model, p.Speed = "", r.Speed
		}
		a.addPart(p, m)
	}
}

// addDeclined adds a part for each model that declined, if that is billed.
func (a *Answer) addDeclined(r *Request, iterations []iteration, m *marks) {
	var hops []Part
	for _, it := range iterations {
		if it.kind != attempt {
			continue
		}
		if len(hops) == 0 || hops[len(hops)-1].Model != it.model {
			p := a.terms(r)
			p.Model, p.Asked, p.Speed = it.model, r.Model, r.Speed
			if len(hops) > 0 {
				p.Speed = r.other(func(o OtherModel) bool { return o.Model == it.model }).Speed
			}
			hops = append(hops, p)
		}
		last := &hops[len(hops)-1]
		last.Usage = last.Usage.Add(it.usage)
	}
	for i, p := range hops {
		category := unknownCategory
		if i < len(a.tools.declines) {
			category = a.tools.declines[i]
		}
		if p.Usage.Output > 0 || billsRefusal(category, m) {
			a.addPart(p, m)
		}
	}
}

func (r *Request) advisor() OtherModel {
	return r.other(func(o OtherModel) bool { return o.Extra && !o.Images })
}
