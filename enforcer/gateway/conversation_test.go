package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

var longPrompt = strings.Repeat("The log lists each ship and its cargo. ", 200)

// twoTenants is two gateways in front of a provider and its spare.
type twoTenants struct {
	*rig
	gateways    [2]string
	main, spare *mock.Tenant
}

func newTwoTenants(t *testing.T, on network, kind string, change func(*Provider)) *twoTenants {
	r := &twoTenants{rig: newRigOn(t, on, 0, demo.Options{}, nil), main: &mock.Tenant{Name: "main"}, spare: &mock.Tenant{Name: "spare"}}
	var both Fixed
	for i, tenant := range []*mock.Tenant{r.main, r.spare} {
		p := Provider{ID: tenant.Name, Kind: kind, BaseURL: on.serve(t, tenant), Credential: companyKey, Priority: i}
		if kind == KindOpenAI {
			p.BaseURL, p.WebSockets = p.BaseURL+"/v1", []string{APIResponses}
		}
		if change != nil {
			change(&p)
		}
		both = append(both, p)
	}
	for i := range r.gateways {
		r.open(t.TempDir(), both)
		r.gateways[i] = r.url
	}
	return r
}

// equalBills holds the ledger to both providers' books, and returns those.
func (r *twoTenants) equalBills() []mock.Bill {
	r.Helper()
	bills, _ := r.main.Books()
	more, _ := r.spare.Books()
	bills = append(bills, more...)
	var input, cached int64
	for _, b := range bills {
		input, cached = input+b.Input, cached+b.Cached
	}
	want := cloudBill{input, cached, int64(len(bills)) * mock.OutputTokens}
	if got := booked(r.node.lines(r.T, len(bills))); got != want {
		r.Errorf("the ledger has %+v, and the providers bill %+v", got, want)
	}
	return bills
}

func TestAConversationSurvivesLeavingItsProvider(t *testing.T) {
	t.Parallel()
	for kind, api := range map[string]struct{ path, body, dropped string }{
		KindOpenAI:    {"/v1/responses", `{"model":"m","store":false,"input":[%s]}`, "input.reasoning"},
		KindAnthropic: {messagesPath, `{"model":"m","max_tokens":99,"messages":[%s]}`, "messages.reasoning"},
	} {
		for _, failsAt := range []int{0, 2} {
			inVirtualTime(t, func(t *testing.T, on network) {
				r := newTwoTenants(t, on, kind, nil)
				history := `{"role":"user","content":"Begin."}`
				for turn := range 6 {
					r.url = r.gateways[turn%2]
					r.main.Down.Store(turn == failsAt)
					status, header, body := r.post(api.path, fmt.Sprintf(api.body, history))
					want := ""
					if failsAt > 0 && turn >= failsAt { // one that has begun at the spare stays there
						want = api.dropped
					}
					if got := header.Get(client.HeaderDropped); status != http.StatusOK || got != want {
						t.Fatalf("%s, turn %d: %d, dropped %q, want %q: %s", kind, turn, status, got, want, body)
					}
					var reply struct{ Output, Content json.RawMessage }
					json.Unmarshal([]byte(body), &reply)
					if kind == KindOpenAI {
						history += "," + string(reply.Output[1:len(reply.Output)-1])
					} else {
						history += `,{"role":"assistant","content":` + string(reply.Content) + `}`
					}
					history += `,{"role":"user","content":"Go on."}`
				}
				r.equalBills()
			})
		}
	}
}

func TestACloudsOwnRoutesGoOnWithoutForeignReasoning(t *testing.T) {
	t.Parallel()
	const (
		claude   = `{"anthropic_version":"v","max_tokens":9,"messages":[{"content":[{"type":"thinking","signature":"foreign"},{"type":"text"}]}]}`
		byClaude = "Invalid `signature` in `thinking` block"
	)
	for _, c := range []struct{ kind, path, body, refusal string }{
		{KindBedrock, "/model/anthropic.claude-a/invoke", claude, byClaude},
		{KindBedrock, "/model/anthropic.claude-a/converse", `{"messages":[{"content":[{"reasoningContent":{"redactedContent":"foreign"}},{"text":"a"}]}]}`, byClaude},
		{KindVertex, "/v1/projects/p/locations/global/publishers/anthropic/models/claude-a:rawPredict", claude, byClaude},
		{KindGemini, "/v1beta/interactions", `{"model":"m","store":false,"input":[{"type":"thought","signature":"foreign"},{"type":"user_input"}]}`, "Corrupted thought signature."},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newRigOn(t, on, 0, demo.Options{}, nil)
			url := on.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				if body, _ := io.ReadAll(q.Body); strings.Contains(string(body), "foreign") {
					w.WriteHeader(http.StatusBadRequest)
					fmt.Fprintf(w, `{"message":%q}`, c.refusal)
					return
				}
				fmt.Fprint(w, `{}`)
			}))
			r.open(t.TempDir(), Fixed{{ID: "cloud", Kind: c.kind, BaseURL: url, Credential: companyKey, Project: "p"}})
			status, header, body := r.post(c.path, c.body)
			if dropped := header.Get(client.HeaderDropped); status != http.StatusOK || !strings.HasSuffix(dropped, ".reasoning") {
				t.Errorf("%s: %d, dropped %q: %s", c.path, status, dropped, body)
			}
		})
	}
}

const sparesReasoning = `{"type":"reasoning","summary":[],"encrypted_content":"sealed-by-spare"},{"role":"user","content":"Go on."}`

func TestATurnOnASocketGoesOnWithoutForeignReasoning(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newTwoTenants(t, on, KindOpenAI, nil)
		p := (&socketRig{rig: r.rig}).dial("/v1/responses")
		for range 2 {
			p.turn(`"model":"m","store":false,"input":[` + strings.Replace(sparesReasoning, "spare", "nobody", 1) + `]`)
			if headers := p.expect("response.created").Headers; headers["bursar-dropped"] != "input.reasoning" {
				t.Errorf("the headers are %v", headers)
			}
			p.expect("response.completed")
		}
		r.equalBills()
	})
}

func TestACompactionGoesToTheProviderThatCanReadIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		issuer           string
		mainDown         bool
		status, refusals int
	}{
		{"spare", false, http.StatusOK, 1},
		{"main", true, http.StatusBadGateway, 2},
		{"nobody", false, http.StatusBadRequest, 4},
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newTwoTenants(t, on, KindOpenAI, nil)
			r.main.Down.Store(c.mainDown)
			const request = `{"model":"m","store":false,"input":[{"type":"compaction","encrypted_content":"sealed-by-%s"},%s]}`
			status, header, body := r.post("/v1/responses", fmt.Sprintf(request, c.issuer, sparesReasoning))
			_, byMain := r.main.Books()
			_, bySpare := r.spare.Books()
			if status != c.status || byMain+bySpare != c.refusals {
				t.Errorf("%+v: %d after %d refusals: %s", c, status, byMain+bySpare, body)
			}
			if status == http.StatusOK && header.Get(client.HeaderDropped) != "" {
				t.Error("the issuer has not got its own reasoning")
			}
			r.equalBills()
		})
	}
}

func TestWeightsKeepAConversationWithoutASessionTogether(t *testing.T) {
	t.Parallel()
	const calls = 30
	for members, together := range map[string]bool{
		`"input":[{"role":"user","content":"LONG"},{"role":"user","content":"%d"}]`: true,
		`"prompt_cache_key":"k","input":"%d LONG"`:                                  true,
		`"prompt_cache_key":"k","input":"%d"`:                                       true,
		`"instructions":"LONG","input":"%d"`:                                        false,
		`"input":[{"role":"user","content":"Hi"},{"role":"user","content":"%d"}]`:   false,
	} {
		inVirtualTime(t, func(t *testing.T, on network) {
			r := newTwoTenants(t, on, KindOpenAI, func(p *Provider) { p.Priority, p.Weight = 0, 1 })
			for i := range calls {
				r.url = r.gateways[i%2]
				r.post("/v1/responses", `{"model":"m","store":false,`+strings.Replace(fmt.Sprintf(members, i), "LONG", longPrompt, 1)+`}`)
			}
			atMain, _ := r.main.Books()
			if len(r.equalBills()) != calls || (len(atMain)%calls == 0) != together {
				t.Errorf("%s: one provider has served %d of %d calls", members, len(atMain), calls)
			}
		})
	}
}

func TestACutStreamIsAHitOnlyWhereHitsWereSeen(t *testing.T) {
	t.Parallel()
	for reported, want := range map[string]int64{"0": 0, "0 0": 0, "0 1920": 2000, "0 1920 0": 0} {
		inVirtualTime(t, func(t *testing.T, on network) {
			hits := make(chan string, 1)
			r := newScripted(t, on, 100*dollar, func(w http.ResponseWriter, _ *http.Request, _ string) {
				send(w, `{"choices":[{"delta":{"content":"The Ouse"}}]}`)
				if hit := <-hits; hit != "cut" {
					const usage = `{"choices":[],"usage":{"prompt_tokens":2000,"completion_tokens":2,"prompt_tokens_details":{"cached_tokens":%s}}}`
					send(w, fmt.Sprintf(usage, hit), "[DONE]")
				}
			})
			for i, hit := range strings.Fields(reported + " cut") {
				hits <- hit
				r.post("/v1/chat/completions", `{"model":"m","stream":true,"messages":[{"role":"user","content":"`+longPrompt+`"}]}`)
				if u := r.node.lines(t, i+1)[i].Usage; hit == "cut" && u["cached_tokens"] != want {
					t.Errorf("after hits of %s tokens, a cut stream is charged %v", reported, u)
				}
			}
		})
	}
}
