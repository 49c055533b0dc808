package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// store is a provider that stores things under two credentials, at /a and /b. Like a real one, it lets
// anybody with the credential name any of them.
type store struct {
	*scripted
	mu      sync.Mutex
	made    int
	running bool     // its background response
	asked   []string // as "GET /a/files/file-1?limit=1"
}

const storedResponse = `{"id":"resp_%d","status":"completed","model":"m","metadata":{"container":{"id":"cntr_claimed"}},` +
	`"output":[{"type":"reasoning","id":"rs_%[1]d"},{"type":"function_call","id":"ci_%[1]d","container_id":"cntr_%[1]d"}],"usage":{"input_tokens":5000,"output_tokens":20}}`

func newStore(t *testing.T, on network) *store {
	s := new(store)
	s.scripted = newScripted(t, on, 0, s.answer)
	url := strings.TrimSuffix(s.gateway.opts.Providers.Providers("")[0].BaseURL, "/v1")
	s.open(t.TempDir(), Fixed{
		{ID: "a", Kind: KindOpenAI, BaseURL: url + "/a", Weight: 1}, {ID: "b", Kind: KindOpenAI, BaseURL: url + "/b", Weight: 1},
		{ID: "claude", Kind: KindAnthropic, BaseURL: url + "/c"},
	})
	return s
}

func (s *store) answer(w http.ResponseWriter, q *http.Request, body string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, q.Method+" "+q.URL.RequestURI())
	path := strings.TrimPrefix(strings.TrimPrefix(q.URL.Path[len("/a"):], "/openai"), "/v1")
	if q.Method == http.MethodPost {
		s.made++
	}
	switch what := q.Method + " " + path; {
	case what == "POST /files":
		fmt.Fprintf(w, `{"id":"file-%d"}`, s.made)
	case what == "POST /conversations":
		fmt.Fprintf(w, `{"id":"conv_%d"}`, s.made)
	case strings.Contains(body, `"background":true`), s.running && what == "GET /responses/resp_1":
		s.running = true
		fmt.Fprint(w, `{"id":"resp_1","status":"in_progress"}`)
	case what == "POST /responses/resp_1/cancel":
		s.running = false
		fmt.Fprintf(w, storedResponse, 1)
	case what == "GET /responses/resp_1" && q.URL.Query().Has("stream"), strings.Contains(body, `"stream":true`):
		send(w, `{"type":"response.completed","response":`+fmt.Sprintf(storedResponse, s.made)+`}`)
	case what == "GET /responses/resp_1":
		fmt.Fprintf(w, storedResponse, 1)
	case what == "POST /responses", what == "POST /responses/compact":
		fmt.Fprintf(w, storedResponse, s.made)
	case what == "POST /messages":
		fmt.Fprint(w, `{"id":"msg_1","container":{"id":"container_1"},"usage":{"input_tokens":5,"output_tokens":5},`+
			`"content":[{"type":"code_execution_tool_result","content":{"content":[{"file_id":"file_out"}]}}]}`)
	default:
		fmt.Fprintf(w, `{"id":%q,"purpose":"user_data"}`, path[strings.LastIndex(path, "/")+1:])
	}
}

// as makes a request such as "POST /v1/x {…}" for an account. It returns the status, the body and what the provider was asked.
func (s *store) as(account, request string, headers ...string) (int, string, []string) {
	s.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	q, _ := http.NewRequest(parts[0], s.url+parts[1], strings.NewReader(parts[2]))
	if parts[1] == "/v1/files" {
		q.Header.Set("Content-Type", "multipart/form-data; boundary=x")
	}
	status, _, body := s.do(q, append(headers, "Authorization", "Bearer "+account)...)
	s.mu.Lock()
	defer s.mu.Unlock()
	asked := s.asked
	s.asked = nil
	return status, body, asked
}

func (s *store) must(account, request string, headers ...string) (body string, asked []string) {
	s.Helper()
	status, body, asked := s.as(account, request, headers...)
	if status != http.StatusOK {
		s.Fatalf("%s, %s: %d %s", account, request, status, body)
	}
	return body, asked
}

var asAnthropic = []string{"Anthropic-Version", "2023-06-01"}

func TestStoredObjectsServeOnlyTheirAccountAtTheirProvider(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		s.must("acme", `POST /v1/files --x`)
		s.must("acme", `POST /v1/conversations`)
		s.must("acme", `POST /v1/responses {"model":"m","stream":true,"conversation":"conv_2","input":"x"}`)
		s.must("acme", `POST /v1/messages {"model":"m","max_tokens":9,"thread":{},"tools":[{"type":"code_execution_20250825"}],`+hello+`}`)
		s.must("globex", `POST /v1/conversations {}`) // conv_5
		time.Sleep(time.Second)

		const responses, messages = `POST /v1/responses {"model":"m",`, `POST /v1/messages {"model":"m","max_tokens":9,`
		const file = `[{"role":"user","content":[{"type":"input_file","file_id":"file-1"}]}]`
		for _, request := range []string{
			`GET /v1/responses/resp_3?include[]=x`, `GET /v1/responses/resp_3/input_items?limit=1`, `POST /v1/responses/resp_3/cancel`,
			`GET /v1/conversations/conv_2`, `POST /v1/conversations/conv_2 {"metadata":{}}`, `GET /v1/conversations/conv_2/items?order=asc`,
			`POST /v1/conversations/conv_2/items {"items":[]}`, `GET /v1/conversations/conv_2/items/rs_3`, `DELETE /v1/conversations/conv_2/items/rs_3`,
			`GET /v1/files/file-1`, `GET /v1/files/file-1/content`, `GET /v1/files/file_out/content`,
			`GET /v1/containers/cntr_3`, `GET /v1/containers/cntr_3/files`, `GET /v1/containers/cntr_3/files/cfile_1/content`,
			responses + `"previous_response_id":"resp_3"}`, responses + `"conversation":{"id":"conv_2"}}`, responses + `"input":` + file + `}`,
			responses + `"input":[{"id":"rs_3"}]}`, responses + `"input":[{"type":"reasoning","id":"rs_3","summary":[]}]}`,
			responses + `"tools":[{"type":"code_interpreter","container":"cntr_3"}]}`, responses + `"input":[{"type":"code_interpreter_call","container_id":"cntr_3"}]}`,
			`POST /v1/responses/compact {"model":"m","previous_response_id":"resp_3"}`, `POST /v1/responses/input_tokens {"model":"m","input":` + file + `}`,
			`POST /v1/conversations {"items":` + file + `}`, `POST /v1/chat/completions {"model":"m","messages":` + file + `}`,
			messages + `"container":"container_1"}`, messages + `"thread":{"previous_message_id":"msg_1"}}`,
			`POST /v1/messages/count_tokens {"model":"m","messages":[{"content":[{"source":{"file_id":"file_out"}}]}]}`,
			`DELETE /v1/responses/resp_3`, `DELETE /v1/conversations/conv_2`, `DELETE /v1/containers/cntr_3`,
		} {
			if status, body, asked := s.as("globex", request); status != http.StatusNotFound || len(asked) > 0 {
				t.Errorf("another account, %s: %d %s, and the provider was asked %v", request, status, body, asked)
			}
			if _, asked := s.must("acme", request); len(asked) != 1 || strings.Contains(asked[0], " /b/") {
				t.Errorf("%s: the provider was asked %v", request, asked)
			} else if _, query, _ := strings.Cut(strings.Fields(request)[1], "?"); !strings.HasSuffix(asked[0], strings.ReplaceAll(query, "[]", "%5B%5D")) {
				t.Errorf("%s: the provider was asked %v", request, asked)
			}
		}
		for _, request := range []string{
			`POST /v1/conversations/conv_5/items {"items":` + file + `}`, `GET /v1/conversations/conv_5/items/rs_3`,
			`GET /v1/conversations/conv_5/items/..%2f..%2f..%2ffiles%2ffile-1`, `GET /v1/conversations/conv_5/items/..`, `GET /v1/models/..%2ffiles%2ffile-1`,
		} {
			status, body, asked := s.as("globex", request)
			if asked = slices.DeleteFunc(asked, func(a string) bool { return strings.HasSuffix(a, "/models") }); status != http.StatusNotFound || len(asked) > 0 {
				t.Errorf("%s: %d %s, and the provider was asked %v", request, status, body, asked)
			}
		}
		for _, request := range []string{`GET /v1/conversations/conv_2`, `GET /v1/containers/cntr_claimed`, `GET /v1/files/resp_0`} {
			if status, _, _ := s.as("acme", request); status != http.StatusNotFound {
				t.Errorf("%s: %d", request, status)
			}
		}
		s.must("globex", responses+`"store":false,"input":[{"type":"reasoning","id":"rs_never_stored","encrypted_content":"x"}]}`)
	})
}

func TestTheCloudsPathsReachNoOtherAccountsObject(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		all := s.gateway.opts.Providers.(Fixed)
		for _, kind := range []string{KindAzure, KindGemini, KindVertex, KindBedrock} {
			all = append(all, Provider{ID: kind, Kind: kind, BaseURL: strings.TrimSuffix(all[0].BaseURL, "a") + kind[1:2], Priority: 1})
		}
		s.open(t.TempDir(), all)
		s.must("acme", `POST /openai/files?api-version=2025-04-01-preview --x`, "Content-Type", "multipart/form-data; boundary=x")
		s.gateway.opts.Objects = []ObjectGrant{{"acme", "cachedContents/c"}, {"acme", "gs://acme/*"}, {"acme", "s3://acme/*"}}
		const file = `[{"role":"user","content":[{"file_id":"file-1"}]}]`
		for request, want := range map[string]string{
			`GET /openai/v1/files/file-1`: "/z/openai/v1/files/file-1", `GET /openai/files/file-1/content`: "/z/", `GET /v1/files/file-1`: "/z/",
			`POST /openai/responses {"model":"m","input":` + file + `}`:                                                                                         "/z/",
			`POST /v1/responses {"model":"m","input":` + file + `}`:                                                                                             "/z/",
			`POST /openai/deployments/m/chat/completions {"messages":` + file + `}`:                                                                             "/z/",
			`POST /v1beta/models/m:generateContent {"cachedContent":"cachedContents/c","contents":[]}`:                                                          "/e/",
			`POST /v1/projects/p/locations/global/publishers/google/models/m:generateContent {"contents":[{"parts":[{"fileData":{"fileUri":"gs://acme/a"}}]}]}`: "/e/",
			`POST /model/m/converse {"messages":[{"content":[{"video":{"source":{"s3Location":{"uri":"s3://acme/a"}}}}]}]}`:                                     "/e/",
		} {
			if status, body, asked := s.as("globex", request); status != http.StatusNotFound || len(asked) > 0 {
				t.Errorf("another account, %s: %d %s, and the provider was asked %v", request, status, body, asked)
			}
			if _, asked := s.must("acme", request); len(asked) != 1 || !strings.Contains(asked[0], want) {
				t.Errorf("%s: the provider was asked %v, want %s", request, asked, want)
			}
		}
	})
}

func TestObjectsFromOutsideNeedAGrantOrAnOwnProvider(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		s.must("globex", `POST /v1/files --x`)
		const search = `POST /v1/responses {"model":"m","tools":[{"type":"file_search","vector_store_ids":["vs_1"]}]}`
		const file = `POST /v1/responses {"model":"m","input":[{"role":"user","content":[{"file_id":"file-1"}]}]}`
		s.gateway.opts.Objects = []ObjectGrant{{"acme", "vs_*"}, {"*", "file-*"}}
		s.must("acme", search)
		if status, body, _ := s.as("globex", search); status != http.StatusNotFound || !strings.Contains(body, "--gateway-objects") {
			t.Errorf("without a grant: %d %s", status, body)
		}
		if status, body, _ := s.as("acme", file); status != http.StatusNotFound {
			t.Errorf("a grant gives away another account's file: %d %s", status, body)
		}
		all := s.gateway.opts.Providers.(Fixed)
		all[1].Own = true
		s.open(t.TempDir(), all)
		for _, request := range []string{search, file} {
			if _, asked := s.must("acme", request); !slices.Equal(asked, []string{"POST /b/responses"}) {
				t.Errorf("%s: the providers were asked %v", request, asked)
			}
		}
	})
}

func TestFilesAreListedByAccountAndDialect(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		for _, account := range []string{"acme", "globex", "acme", "acme", "acme"} {
			s.must(account, `POST /v1/files --x`)
		}
		s.must("acme", `POST /v1/files --x`, asAnthropic...)
		s.must("acme", `DELETE /v1/files/file-4`)
		list := func(account, query string, headers ...string) (ids []string) {
			for after := ""; ; {
				body, _ := s.must(account, "GET /v1/files?"+query+"&page="+after, headers...)
				var page struct {
					Data     []struct{ ID string }
					NextPage string `json:"next_page"`
				}
				if err := json.Unmarshal([]byte(body), &page); err != nil {
					t.Fatal(err)
				}
				for _, f := range page.Data {
					ids = append(ids, f.ID)
				}
				if after = page.NextPage; after == "" {
					return ids
				}
			}
		}
		got := fmt.Sprint(list("acme", "limit=1"), list("globex", ""), list("acme", "purpose=batch"), list("acme", "", asAnthropic...))
		if want := "[file-5 file-3 file-1] [file-2] [] [file-6]"; got != want {
			t.Errorf("the lists are %s, want %s", got, want)
		}
	})
}

func TestAResponseIsBilledOnceWhateverIsDoneWithIt(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		s.must("acme", `POST /v1/responses {"model":"m","background":true,"input":"x"}`)
		if status, body, _ := s.as("acme", `DELETE /v1/responses/resp_1`); status != http.StatusBadRequest || !strings.Contains(body, "Cancel it") {
			t.Errorf("a response whose usage is not known is deleted: %d %s", status, body)
		}
		for _, request := range []string{
			`POST /v1/responses/resp_1/cancel`, `GET /v1/responses/resp_1?stream=true&starting_after=1`, `GET /v1/responses/resp_1`,
			`POST /v1/responses/input_tokens {"model":"m","previous_response_id":"resp_1"}`, `DELETE /v1/responses/resp_1`,
			`POST /v1/responses/compact {"model":"m","input":"x"}`,
		} {
			s.must("acme", request)
		}
		time.Sleep(time.Minute)
		lines := s.node.lines(t, 2)
		for _, e := range lines {
			if len(lines) != 2 || e.Usage["input_tokens"] != 5000 || e.Usage["output_tokens"] != 20 {
				t.Errorf("one of %d lines has %v; want the response and the compaction", len(lines), e.Usage)
			}
		}
	})
}

func TestACallHoldsWhatItsConversationHas(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		s := newStore(t, on)
		s.must("acme", `POST /v1/conversations`)
		for range 2 {
			s.must("acme", `POST /v1/responses {"model":"m","conversation":"conv_1","input":"x"}`)
		}
		s.node.lines(t, 2)
		var most int64
		for _, c := range s.node.checks {
			most = max(most, c.Usage["input_tokens"])
		}
		if most < 5020 {
			t.Errorf("at most %d input tokens were held, and the conversation has 5020", most)
		}
	})
}

func TestOneModelIsDescribedIfTheKeyMayUseIt(t *testing.T) {
	t.Parallel()
	r := newScripted(t, ports{}, 0, says(`{"id":"m","owned_by":"the provider"}`), func(p *Provider) {
		p.Models, p.Aliases = []string{"m", "org/big", "blocked"}, map[string]string{"fast": "m"}
	})
	r.node.with(func() { r.node.blocks = "blocked" })
	for id, want := range map[string]string{"m": "the provider", "fast": `"id":"fast"`, "org/big": `"id":"org/big"`, "blocked": "does not exist", "other": "does not exist"} {
		if status, _, body := r.get("/v1/models/" + id); !strings.Contains(body, want) || (status == http.StatusOK) == (want == "does not exist") {
			t.Errorf("%s: %d %s", id, status, body)
		}
	}
}
