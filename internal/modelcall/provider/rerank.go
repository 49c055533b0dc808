package provider

// rerankPath orders documents by how well they answer a query. Cohere, Jina, Voyage, Together and vLLM share its form.
// It is billed for its input alone: by the token, or by the search. https://docs.cohere.com/reference/rerank
const rerankPath = "/v1/rerank"

// Cohere's search is one query with up to 100 documents. A document of over 500 tokens, the query included, counts as
// several: https://cohere.com/pricing
const (
	documentsPerSearch = 100
	tokensPerDocument  = 500
)

// readRanking measures a reranking. The model reads the query once with each document.
func (r *Request) readRanking() {
	query, chunks := Estimate(member(r.body, "query")), int64(0)
	_ = elements(member(r.body, "documents"), func(document []byte) bool { // the provider refuses anything but a list
		tokens := query + Estimate(document)
		r.Input, chunks = r.Input+tokens, chunks+1+tokens/tokensPerDocument
		return true
	})
	r.searches = max(1, (chunks+documentsPerSearch-1)/documentsPerSearch)
}

// RankingSearches returns how many searches a reranking is, roughly. It is 0 for any other call.
func (r *Request) RankingSearches() int64 { return r.searches }

var billedUnitsFields = fields{
	"search_units":  amount(slotQueries),
	"input_tokens":  amount(slotInput),
	"output_tokens": amount(slotOutput),
}

// readRanking reads what Cohere's form reports in place of usage. Searches that have a price and are not reported are estimated.
func (a *Answer) readRanking(r *Request, body []byte) {
	if units := member(member(body, "meta"), "billed_units"); !isEmpty(units) && a.report.tokens()+a.report.n[slotTotal] == 0 {
		a.keepObject(keptUsage, units)
		a.report = readReport("meta.billed_units", billedUnitsFields, units)
	}
	if r.Queries > 0 && a.report.n[slotQueries] == 0 && !a.Failed {
		a.report.set(slotQueries, r.Queries)
		a.report.marks.add("usage", "search_units")
	}
	a.Told = a.report.n[slotQueries] > 0
}
