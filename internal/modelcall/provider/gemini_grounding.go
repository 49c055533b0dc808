package provider

import (
	"hash/maphash"
	"slices"
)

// Google bills grounding by the distinct query, and only an interaction's usage counts those. Maps has a fee of its own.
// What Search and Maps retrieve is in toolUsePromptTokenCount, but is not billed as input.

// maxQueries bounds the distinct queries that are counted for one response.
const maxQueries = 1_000

// grounding is what the candidates of a Gemini response show of hosted tools.
type grounding struct {
	web, images, retrieval []uint64 // hashes of the distinct queries

	hasPages, hasPlaces bool // a source is a web page, or a place in Maps
	fetchedURLs         bool
	toolTokens          int64 // toolUsePromptTokenCount

	reportedSearches, reportedMaps int64 // by an interaction's usage
}

func addQueries(hashes []uint64, list []byte) []uint64 {
	_ = elements(list, func(query []byte) bool {
		if !isEmpty(query) {
			hashes = addOnce(hashes, maphash.String(prefixSeed, unquote(query)), maxQueries)
		}
		return true
	})
	return hashes
}

// readGrounding reads a candidate's groundingMetadata. A stream may spread it over several chunks.
func (a *Answer) readGrounding(r *Request, metadata []byte) {
	g := &a.tools.grounding
	_ = members(metadata, func(name, value []byte) bool {
		switch string(name) {
		case "webSearchQueries":
			g.web = addQueries(g.web, value)
		case "imageSearchQueries":
			g.images = addQueries(g.images, value)
		case "retrievalQueries":
			g.retrieval = addQueries(g.retrieval, value)
		case "googleMapsWidgetContextToken":
			g.hasPlaces = g.hasPlaces || !isEmpty(value)
		case "groundingChunks":
			_ = elements(value, func(chunk []byte) bool {
				g.hasPages = g.hasPages || !isNull(member(chunk, "web"))
				g.hasPlaces = g.hasPlaces || !isNull(member(chunk, "maps"))
				return true
			})
		}
		return true
	})
	for _, tool := range r.Tools {
		if !tool.Free && tool.Usage == "" && !isEmpty(metadata) { // no usage has its fee
			a.tools.marks.add("tool", tool.Type)
		}
	}
}

// queries returns how many queries of Search and of Maps are billed.
func (g *grounding) queries(r *Request) (searches, maps int64) {
	if g.reportedSearches+g.reportedMaps > 0 {
		return g.reportedSearches, g.reportedMaps
	}
	web := len(g.web)
	onlyMaps := r.offersUsage(nameMapsQueries) && !r.offersUsage(nameSearches)
	switch {
	case g.hasPlaces && !g.hasPages: // the Gemini API lists the queries of Maps as those of the web
		web, maps = 0, int64(max(1, web, len(g.retrieval)))
	case g.hasPlaces:
		maps = int64(max(1, len(g.retrieval)))
	case onlyMaps: // a query that finds no place is free
		web = 0
	}
	return int64(web + len(g.images)), maps
}

// addGrounding adds the fees of grounding to the usage, and takes out the input that is not billed.
func (a *Answer) addGrounding(r *Request, m *marks) {
	g, u := &a.tools.grounding, &a.Usage
	searches, maps := g.queries(r)
	u.Searches, u.MapsQueries = max(u.Searches, searches), maps
	if g.hasPlaces && g.hasPages && len(g.retrieval) == 0 { // one list has the queries of both
		m.add("tool.googleMaps")
	}
	grounded := searches+maps > 0
	if g.toolTokens == 0 || !grounded && !r.offersUsage(nameSearches) && !r.offersUsage(nameMapsQueries) {
		return
	}
	// urlContext shows that it ran. Any other tool that is billed by the token may have run.
	billed := g.fetchedURLs || slices.ContainsFunc(r.Tools, func(t Tool) bool { return t.Usage == "" && (t.Type != "urlContext" || !grounded) })
	switch {
	case !billed:
		u.Input = max(u.Cached, u.Input-g.toolTokens)
	case grounded: // one number has both kinds
		m.add("usageMetadata.toolUsePromptTokenCount")
	}
}

func (r *Request) offersUsage(name string) bool {
	return slices.ContainsFunc(r.Tools, func(t Tool) bool { return t.Usage == name })
}
