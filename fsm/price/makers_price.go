package price

import (
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
)

// A cloud sells a new model before a price map lists it there. Until then the call has the maker's price, with the
// cloud's regional premium. All of that follows from the call's names, so a ledger line can be priced again.

// The clouds, as sellers.
const (
	bedrock = "bedrock"
	vertex  = "vertex_ai"
	azure   = "azure"
)

// sale says where a call is sold.
type sale struct {
	cloud    string // empty: at no cloud
	first    int    // the first of the call's names that shows the cloud
	id       int    // the name that has the cloud's id of a Claude model; -1: none has
	from, to int    // where the maker's name stands in that id
	regional bool
	govCloud bool // it has prices of its own, for which no rule is published

	makersPrice bool        // the entry that was found is the maker's
	premium     *vendorRule // that the cloud has published for the maker's price; nil: none
}

// saleOf reads a call's names. It allocates nothing.
func saleOf[T Text](c *Call[T]) (at sale) {
	at.id = -1
	for i := range c.names() {
		name := c.name(i)
		if modelname.IsStandIn(name) {
			continue
		}
		if equal(name, OwnOnly) { // the operator hosts it, whatever it is called
			return sale{id: -1}
		}
		start := len(name) - len(lastSegment(name))
		id, profile := name[start:], before(name[start:], '.')
		if len(profile) > 0 && !equal(profile, "anthropic") {
			id = id[len(profile)+1:]
		}
		cloud := ""
		switch prefix := before(name, '/'); {
		case hasPrefix(id, "anthropic.claude-"):
			cloud = bedrock
			if at.id < 0 {
				at.id = i
				at.from = len(name) - len(id) + len("anthropic.")
				at.to = at.from + len(withoutRevision(name[at.from:]))
				at.regional = !equal(profile, "global")
			}
		case equal(prefix, vertex):
			cloud = vertex
			if at.id < 0 && hasPrefix(name[start:], "claude-") {
				at.id = i
				at.from = start
				at.to = start + len(withoutRevision(name[start:]))
				at.regional = isRegion(c.Region)
			}
		case equal(prefix, bedrock):
			cloud = bedrock
		case equal(prefix, azure), equal(prefix, "azure_ai"):
			cloud = azure
		}
		at.govCloud = at.govCloud || hasPrefix(name, "bedrock/us-gov") || equal(profile, "us-gov")
		if at.cloud == "" {
			at.cloud = cloud
			at.first = i
		}
	}
	return at
}

// withoutRevision cuts off what a cloud adds to a maker's name: -v1:0 at Bedrock, and @20250929 or @default at Vertex.
func withoutRevision[T Text](name T) T {
	for i := range len(name) {
		isVersion := hasPrefix(name[i:], "-v") && i+2 < len(name) && name[i+2] >= '0' && name[i+2] <= '9'
		if isVersion || name[i] == '@' || name[i] == ':' {
			return name[:i]
		}
	}
	return name
}

// lookupAtMaker returns the maker's entry for a cloud's id, or nil.
func lookupAtMaker[T Text](b *Book, c *Call[T], at *sale) *Model {
	if at.cloud == azure { // it calls a model as the maker does
		m, _ := lookupUndated(b, &Call[T]{Model: lastSegment(c.name(at.first))})
		return m
	}
	if at.id < 0 || at.govCloud {
		return nil
	}
	name := c.name(at.id)[at.from:at.to]
	m, _ := lookupUndated(b, &Call[T]{Model: name})
	if date := len(name) - len("-20250929"); m == nil && date > 0 && hasPrefix(name[date:], "-20") {
		m, _ = lookupUndated(b, &Call[T]{Model: name[:date]})
	}
	return m
}

// lookupProfile returns the entry of the inference profile that a name such as bedrock/us.anthropic.claude-opus-5 ends with,
// or nil. An id without a profile does not say where the call was served.
func lookupProfile[T Text](b *Book, name T) *Model {
	id := lastSegment(name)
	if hasPrefix(id, "anthropic.") {
		return nil
	}
	m, _ := lookupUndated(b, &Call[T]{Model: id})
	return m
}

// lastSegment returns what follows a name's last slash.
func lastSegment[T Text](name T) T {
	start := len(name)
	for start > 0 && name[start-1] != '/' {
		start--
	}
	return name[start:]
}

// lookupAtCloud is lookupUndated that falls back on the maker's price, and notes in at whether it has found that.
func lookupAtCloud[T Text](b *Book, c *Call[T], at *sale) (m *Model, name int) {
	m, name = lookupUndated(b, c)
	if at.cloud == "" {
		return m, name
	}
	// A name before the cloud's is the operator's price_as, and so their choice.
	followsCloudsName := at.id >= 0 && name > at.first
	isFallback := m != nil && followsCloudsName
	if m != nil && approximate(m, c, name) {
		isFallback = true
	}
	if m == nil && at.cloud == bedrock && at.id >= 0 {
		m, name = lookupProfile(b, c.name(at.id)), at.id
	}
	if m == nil {
		m, name = lookupAtMaker(b, c, at), max(at.first, at.id)
		isFallback = m != nil
	}
	if !isFallback || !b.takesPremiums(m) || isSellers(m.entry.Provider, at.cloud) || !isMakersName(m.Name, at.cloud) {
		return m, name
	}
	at.makersPrice = !m.isForEverySeller()
	hasOwnMultiplier := m.isForEverySeller() && b.isOwnPrice(m, m.first(baseRegional))
	if at.id >= 0 && !at.govCloud && !hasOwnMultiplier {
		at.premium = findRule(b, at.cloud, m, regionalEndpoint)
	}
	return m, name
}

// isMakersName reports whether an entry's name has no cloud's form.
func isMakersName(entry, cloud string) bool {
	entry = strings.TrimPrefix(strings.TrimPrefix(entry, "anthropic/"), "openai/")
	isBedrockID := cloud == bedrock && strings.Contains(entry, ".")
	return !isBedrockID && !strings.Contains(entry, "/")
}

// IsMakersEntry reports whether a call is sold at a cloud, and an entry is named like one of its maker's. It needs no book,
// so it tells the lines with Cost.MakersPrice from others that are marked approximate.
func IsMakersEntry(entry string, c *Call[string]) bool {
	cloud := saleOf(c).cloud
	return cloud != "" && entry != "" && isMakersName(entry, cloud)
}

// isRegion reports whether a call's region may cost more than the global endpoint.
func isRegion[T Text](region T) bool {
	return len(region) > 0 && !equal(region, "global") && !equal(region, "not_available")
}
