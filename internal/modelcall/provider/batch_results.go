package provider

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"time"
)

// BatchState is what a provider says of a batch.
type BatchState struct {
	ID        string
	Mark      string // see BatchOrder.Body
	Created   time.Time
	Ended     bool // its results will not change
	Requests  int64
	Succeeded int64

	OutputFile, ErrorFile string // OpenAI's; empty: there is none
	Model                 string // OpenAI's
	Usage                 Usage  // of all requests together; zero: it is not reported
}

// ReadBatchState reads a batch object of OpenAI's or Anthropic's.
func ReadBatchState(object []byte) (BatchState, error) {
	text := func(path ...string) string { return shortString(at(object, path...)) }
	count := func(name string) int64 { return integer(at(object, "request_counts", name)) }
	s := BatchState{ID: text("id"), Mark: text("metadata", batchMark), OutputFile: text("output_file_id"), ErrorFile: text("error_file_id")}
	if s.ID == "" || !json.Valid(object) {
		return BatchState{}, errors.New("the provider's response is not a batch")
	}
	s.Ended = slices.Contains([]string{"completed", "failed", "expired", "cancelled", "ended"}, cmp.Or(text("processing_status"), text("status")))
	s.Succeeded = count("completed") + count("succeeded")
	s.Requests = cmp.Or(count("total"), s.Succeeded+count("processing")+count("errored")+count("canceled")+count("expired"))
	if total := readReport("usage", usageFields, member(object, "usage")); !total.garbled {
		s.Model, s.Usage = text("model"), total.usage(&Endpoint{kind: responses}, "", new(marks))
	}
	var err error
	if s.Created, err = time.Parse(time.RFC3339, text("created_at")); err != nil {
		s.Created = time.Unix(integer(member(object, "created_at")), 0)
	}
	return s, nil
}

// WithResultsURL returns a batch object with another results_url, if it has one.
func WithResultsURL(object []byte, url string) []byte {
	old := member(object, "results_url")
	if isNull(old) {
		return object
	}
	start := cap(object) - cap(old) // both end where the object's memory ends
	text, _ := json.Marshal(url)    // a string does not fail
	return slices.Concat(object[:start], text, object[start+len(old):])
}

// BatchResult is one line of a batch's results.
type BatchResult struct {
	CustomID string
	Response []byte // nil: the request failed, was cancelled or expired, and is not billed
}

// ReadBatchResult reads a line of OpenAI's output file or of Anthropic's results.
func ReadBatchResult(line []byte) (BatchResult, error) {
	r := BatchResult{CustomID: unquote(member(line, "custom_id"))}
	if r.CustomID == "" || !json.Valid(line) {
		return BatchResult{}, errors.New("it is not a result with a custom_id")
	}
	if result := member(line, "result"); unquote(member(result, "type")) == "succeeded" {
		r.Response = member(result, "message")
	} else if response := member(line, "response"); integer(member(response, "status_code"))/100 == 2 {
		r.Response = member(response, "body")
	}
	return r, nil
}

// Answer reads the response to a request of the batch.
func (b BatchResult) Answer(r *Request) *Answer {
	a := ReadAnswer(r, b.Response)
	a.billedTier = tierBatch // OpenAI's results say "default"
	a.compose(r)
	return a
}

// BatchTerms is what decides the bill of a request in a batch, besides its size. It has none of the content,
// so it can be stored until the result comes.
type BatchTerms struct {
	Path           string       `json:"path"`
	Model          string       `json:"model"`
	Choices        int64        `json:"choices"`
	Others         []OtherModel `json:"others,omitempty"`
	Tools          []Tool       `json:"tools,omitempty"`
	Speed          string       `json:"speed,omitempty"`
	Region         string       `json:"region,omitempty"`
	Size           string       `json:"size,omitempty"`
	Quality        string       `json:"quality,omitempty"`
	SearchContext  string       `json:"search_context,omitempty"`
	Pictures       int64        `json:"pictures,omitempty"`
	Containers     []string     `json:"containers,omitempty"`
	Marks          []string     `json:"marks,omitempty"`
	AlwaysSearches bool         `json:"always_searches,omitempty"`
	LargeContainer bool         `json:"large_container,omitempty"`
	Forgotten      bool         `json:"forgotten,omitempty"`
	Threaded       bool         `json:"threaded,omitempty"`
}

// Terms returns the request's terms.
func (b BatchRequest) Terms() BatchTerms {
	r := b.Request
	return BatchTerms{
		Path: r.Endpoint.Path, Model: r.Model, Choices: r.Choices, Others: r.Others, Tools: r.Tools,
		Speed: r.Speed, Region: r.Region, Size: r.Size, Quality: r.Quality, SearchContext: r.SearchContext,
		Pictures: r.media.pictures, Containers: r.prompt.containers, Marks: r.marks,
		AlwaysSearches: r.alwaysSearches, LargeContainer: r.largeContainer, Forgotten: r.forgotten, Threaded: r.threaded,
	}
}

// Request returns a request without a body that is billed as the one with these terms.
func (t *BatchTerms) Request() *Request {
	return &Request{
		Endpoint: exactly(t.Path), Model: t.Model, Tier: tierBatch, Choices: t.Choices, Others: t.Others, Tools: t.Tools,
		Speed: t.Speed, Region: t.Region, Size: t.Size, Quality: t.Quality, SearchContext: t.SearchContext,
		media: media{pictures: t.Pictures}, prompt: prompt{containers: t.Containers}, marks: t.Marks,
		alwaysSearches: t.AlwaysSearches, largeContainer: t.LargeContainer, forgotten: t.Forgotten, threaded: t.Threaded,
	}
}
