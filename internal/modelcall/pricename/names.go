package pricename

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The limits and marks of price_as.
const (
	MaxNames      = 8
	maxNameBytes  = 256
	Approximate   = "~"  // the names after it are less exact
	OwnOnly       = "~!" // the names after it find only the operator's own prices
	StandInPrefix = "~>" // begins the entry of a relative, whose price counts if no name has one
)

// Rules say under which names one provider's prices stand. client.Route explains each.
type Rules struct {
	PriceAs, StandIns        map[string]string
	PricePrefix, KindPrefix  string
	CloudPrefixes            []string
	PricedAsAsked, OwnPrices bool
	Cloud, Zone              string
}

const (
	// ModelRouter is Azure's model that chooses another for each request. Its entry in the price book is only
	// the fee for that choice.
	ModelRouter = "model-router"
	// routerStandIn prices a call of the model router until the chosen model is known. Most choices cost less.
	routerStandIn = "gpt-5.5"
	// promptRouter is in the ARNs of Bedrock's routers, which have no fee in the price book.
	promptRouter = "prompt-router/"
)

// nameList has names to look up in the price book, in order.
type nameList []string

func (l *nameList) add(names ...string) {
	for _, name := range names {
		isName := name != "" && len(name) <= maxNameBytes && !strings.HasPrefix(name, StandInPrefix)
		if isName && !slices.Contains(*l, name) {
			*l = append(*l, name)
		}
	}
}

func (l *nameList) addUnder(prefix string, names ...string) {
	for _, name := range names {
		if prefix != "" && name != "" {
			l.add(prefix + "/" + name)
		}
	}
}

// limit shortens the list to n names. Approximate names go first, from the end: those that the first test matches,
// then those of the next.
func (l nameList) limit(n int, spare ...func(name string) bool) nameList {
	from := slices.Index(l, Approximate)
	for _, isSpare := range spare {
		for i := len(l) - 1; from >= 0 && i > from && len(l) > n; i-- {
			if isSpare(l[i]) {
				l = slices.Delete(l, i, i+1)
			}
		}
	}
	return l[:min(len(l), n)]
}

func hasPrefix(name string) bool { return strings.Contains(name, "/") }

// fit shortens the names of a call to at most so many. A node tries served and asked last in any case. The names that
// are likely to have priced the reservation stay longest, so that a call that was admitted with a price is charged one.
func (r *Rules) fit(l nameList, most int, served, asked string) nameList {
	for _, name := range [...]string{asked, served} {
		if len(l) > most && l[len(l)-1] == name {
			l = l[:len(l)-1]
		}
	}
	if len(l) <= most {
		return l
	}
	reservedBy := func(name string) bool {
		return name == r.PricePrefix+"/"+asked || IsSnapshot(served, asked) && strings.HasSuffix(name, "/"+asked)
	}
	return l.limit(most,
		func(name string) bool { return hasPrefix(name) && !reservedBy(name) },
		func(name string) bool { return name == asked || name == served },
		hasPrefix)
}

// Names returns the names to look up in the price book, in order. asked is the name that the
// provider was sent, served the one that it reports, and said the client's before an alias replaced it.
// served and said may be empty.
func (r *Rules) Names(served, asked, said string) []string {
	isPromptRouter := r.Cloud == provider.CloudBedrock && strings.Contains(asked, promptRouter)
	if isPromptRouter || r.isModelRouter(asked, said) {
		return r.routedNames(served, asked, said)
	}
	var l nameList
	l.add(cmp.Or(r.PriceAs[served], r.PriceAs[asked], r.PriceAs[said]))
	if r.OwnPrices {
		l.addUnder(r.PricePrefix, served, asked)
		l.add(OwnOnly)
	}
	if r.PricedAsAsked {
		r.addID(&l, asked)
	}
	r.addPrefixed(&l, served, asked)
	if !IsSnapshot(served, asked) { // this provider's price of a model wins over the maker's price of its snapshot
		l.add(served)
	}
	r.addPrefixed(&l, asked, asked)
	l.add(served, asked)
	l.addUnder(r.KindPrefix, asked)
	r.addPrefixed(&l, said, said)
	l.add(said)
	if _, bare, ok := strings.Cut(asked, "/"); ok && r.PricePrefix == "openrouter" { // it states each cost, so the maker's price serves to reserve
		bare, _, _ = strings.Cut(bare, ":")
		l.add(Approximate, bare, strings.ReplaceAll(bare, ".", "-"), "gemini/"+bare, "xai/"+bare)
	}
	standIn := StandInPrefix + r.StandIns[asked]
	if standIn == StandInPrefix || len(standIn) > maxNameBytes {
		return r.fit(l, MaxNames, served, asked)
	}
	// Its place means nothing to a node. At the start it outlasts every cut of the list.
	return append([]string{standIn}, r.fit(l, MaxNames-1, served, asked)...)
}

// StandInOf returns the relative's entry among a call's names, or "".
func StandInOf(names []string) string {
	for _, name := range names {
		if entry, ok := strings.CutPrefix(name, StandInPrefix); ok {
			return entry
		}
	}
	return ""
}

// addPrefixed adds a model under the provider's and the cloud's prefixes. A zone often has a price only for the
// undated name, so each prefix is tried with that name, too, before the next.
func (r *Rules) addPrefixed(l *nameList, model, asked string) {
	if model == "" {
		return
	}
	l.addUnder(r.PricePrefix, model)
	undated := asked
	if IsSnapshot(model, asked) {
		l.addUnder(r.PricePrefix, asked)
	} else if undated = ""; r.Cloud == provider.CloudAzure {
		undated = Undated(model)
	}
	for i, prefix := range r.CloudPrefixes {
		if l.addUnder(prefix, model, undated); i == 0 && r.Zone != "" {
			l.add(Approximate)
		}
	}
	if r.Cloud == provider.CloudAzure { // what follows is the maker's price, or another model's
		l.add(Approximate)
	}
}

// addID adds the names of an id that decides the price, whatever name the response has.
func (r *Rules) addID(l *nameList, id string) {
	if r.Cloud != provider.CloudBedrock {
		r.addPrefixed(l, id, id)
		l.add(id)
		return
	}
	inRegion := provider.BedrockBaseModel(id) == id && strings.Contains(id, ".") && !strings.HasPrefix(id, "arn:")
	l.addUnder(r.PricePrefix, id)
	for i, prefix := range r.CloudPrefixes {
		l.addUnder(prefix, id)
		if i == 0 && r.Zone != "" && !strings.HasPrefix(id, r.Zone+".") {
			if inRegion {
				l.add(r.Zone + "." + id)
			}
			l.add(Approximate)
		}
	}
	if inRegion { // AWS bills it as regional, like us.ID. Price lists have the global price under the bare id
		l.add("us." + id)
	}
	l.add(id, Approximate)
}

// routedNames returns the names of a call for which a router chooses the model. The chosen model prices it. The
// router's own price_as only stands in: for the reservation, and for a model that has no price.
func (r *Rules) routedNames(served, asked, said string) []string {
	var standIns, l nameList
	for _, name := range []string{asked, said, ModelRouter} {
		if entry := r.PriceAs[name]; !isRouterFee(entry) && len(standIns) == 0 {
			standIns.add(entry)
		}
	}
	if served == asked || isRouterFee(served) {
		served = ""
	}
	l.add(r.PriceAs[served])
	switch {
	case r.Cloud != provider.CloudBedrock:
		r.addPrefixed(&l, served, asked)
		l.add(served)
		if len(standIns) == 0 {
			if served == "" && r.Zone != "" {
				standIns.addUnder("azure/"+r.Zone, routerStandIn)
			}
			standIns.addUnder("azure", routerStandIn)
		}
	case strings.Contains(served, "."): // one of Bedrock's ids
		r.addID(&l, served)
	default:
		l.add(Approximate, served)
	}
	l.add(Approximate)
	l = l.limit(MaxNames-len(standIns), hasPrefix)
	l.add(standIns...)
	return l
}

// isRouterFee reports whether a name is the price book's entry of Azure's model router.
func isRouterFee(entry string) bool {
	name := entry[strings.LastIndexByte(entry, '/')+1:]
	return strings.HasPrefix(name, ModelRouter) || strings.HasPrefix(name, "model_router")
}

// isModelRouter reports whether a deployment is Azure's model router, by its price_as or else by its name.
func (r *Rules) isModelRouter(asked, said string) bool {
	return isRouterFee(cmp.Or(r.PriceAs[asked], r.PriceAs[said])) ||
		r.Cloud == provider.CloudAzure && (strings.Contains(asked, ModelRouter) || strings.Contains(asked, "model_router"))
}

// RouterFee returns the names of what Azure's model router bills for a prompt, on top of the chosen model. ok is false
// for any other model.
func (r *Rules) RouterFee(asked, said string) (names []string, ok bool) {
	if !r.isModelRouter(asked, said) {
		return nil, false
	}
	var l nameList
	if entry := cmp.Or(r.PriceAs[asked], r.PriceAs[said]); isRouterFee(entry) {
		l.add(entry)
	}
	for _, prefix := range r.CloudPrefixes {
		l.addUnder(prefix, ModelRouter)
	}
	return l, true
}

// Undated returns gpt-4o for gpt-4o-2024-08-06, as nodes do.
func Undated(model string) string {
	for _, layout := range [...]string{"-2006-01-02", "-20060102", "@20060102", "-0102", "-0601"} {
		if at := len(model) - len(layout); at > 0 {
			if t, err := time.Parse(layout, model[at:]); err == nil && t.Year() < 2100 && t.Format(layout) == model[at:] { // Parse takes signs
				return model[:at]
			}
		}
	}
	return model
}

// IsSnapshot reports whether served is model itself, or model with a date or a version number.
func IsSnapshot(served, model string) bool {
	date, ok := strings.CutPrefix(served, model)
	return ok && (date == "" || len(date) >= len("-0613") && strings.Trim(date, "-@0123456789") == "")
}

// TermsToJudge returns a call's service tier and speed for a check that only asks policies. A check takes no unknown
// tier, which may well cost extra, so that goes as a speed.
func TermsToJudge(tier, speed string) (checkedTier, checkedSpeed string) {
	if name, known := provider.TierOf(tier); known {
		return name, speed
	}
	return "", cmp.Or(speed, tier)
}
