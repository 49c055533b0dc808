package gateway

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The budget is far below the output limit of 9,000 tokens, which is not reserved.
func TestLedgerEqualsTheBillOfACloudThatGoesOnAfterADisconnect(t *testing.T) {
	t.Parallel()
	eachCall(t, 1000, func(t *testing.T, r *cloudRig, c cloudCall) {
		if strings.HasSuffix(c.header, "azure-key") {
			return
		}
		r.giveUp(c.path, c.with("SLOW"), time.Second)
		if line := r.equalBooks(1)[0]; line.Basis != client.BasisTold || line.Uncertain != nil {
			t.Errorf("%+v", line)
		}
	}, streamCalls)
}

func TestStreamThatNobodyReadsEndsAtAHardLimit(t *testing.T) {
	t.Parallel()
	const limit = 600
	inVirtualTime(t, func(t *testing.T, on network) {
		r, c := newCloudRig(t, on, limit, cloudProviders), streamCalls["converse stream"]
		r.giveUp(c.path, c.with("ENDLESS"), time.Second)
		r.nearBooks()
		if line := r.node.lines(t, 1)[0]; r.node.spent() > limit || r.node.spent() < limit/2 || fmt.Sprint(line.Uncertain) != "[usage.estimated response.cut]" {
			t.Errorf("%+v", line)
		}
	})
}

func TestCallThatIsStoppedWhileItSignsInCostsNothing(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		slow := on.serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Second) }))
		r := newCloudRig(t, on, 100_000, func(url string) Fixed {
			return Fixed{{ID: "az", Kind: KindAzure, BaseURL: url, Credential: entraAt(slow)}}
		})
		time.AfterFunc(time.Second, r.gateway.transport.Interrupt)
		if status, _, body := r.post("/v1/chat/completions", `{"model":"m",`+sayMessages+`}`); status != 503 {
			t.Errorf("%d %s", status, body)
		}
		time.Sleep(2 * time.Second)
		if r.equalBooks(0); r.gateway.journal.Has(func(*client.Event) bool { return true }) {
			t.Error("the next start would charge the call")
		}
	})
}

func TestPoliciesSeeOneSpellingOfAModel(t *testing.T) {
	t.Parallel()
	const arn = "arn:aws:bedrock:us-east-1:1:inference-profile/"
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, func(url string) Fixed {
			all := cloudProviders(url)
			all[3].Models = nil
			return all
		})
		for _, c := range []struct{ blocked, path, body string }{
			{awsClaude, "/v1/messages", `{"model":"` + arn + awsClaude + `",` + sayClaude + `}`},
			{awsClaude, "/model/" + url.QueryEscape(arn+arn+awsClaude) + "/converse", sayConverse},
			{"gemini-9", "/v1/chat/completions", `{"model":"models/gemini-9",` + sayMessages + `}`},
		} {
			r.node.with(func() { r.node.blocks = c.blocked })
			if status, h, body := r.post(c.path, c.body); h.Get(client.HeaderCode) != string(client.CodeModelBlocked) {
				t.Errorf("%s %s: %d %s", c.path, c.body, status, body)
			}
		}
		if status, _, body := r.post("/v1/messages", `{"model":"stability.sd3","prompt":"A cat"}`); status != 404 {
			t.Errorf("a model that is billed by the image: %d %s", status, body)
		}
		r.equalBooks(0)
	})
}

func TestErrorThatQuotesTheCredentialLosesIt(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newScripted(t, on, dollar, func(w http.ResponseWriter, q *http.Request, _ string) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, "Consumer 'api_key:%s' has been suspended.", q.Header.Get("X-Goog-Api-Key")+q.Header.Get("Authorization"))
		}, func(p *Provider) { p.Kind, p.Credential = KindGemini, "invented-key" })
		for path, body := range map[string]string{"/v1beta/models/m:generateContent": sayGemini, "/v1/chat/completions": `{"model":"m",` + sayMessages + `}`} {
			if status, _, got := r.post(path, body); status != 403 || strings.Replace(got, "Bearer ", "", 1) != "Consumer 'api_key:…' has been suspended." {
				t.Errorf("%s: %d %s", path, status, got)
			}
		}
	})
}

// At the price of the model "artist" an image costs 12.9 cents, and as much text less than one.
func TestGeneratedMediaIsReservedAtItsOwnPrice(t *testing.T) {
	t.Parallel()
	const path = "/v1beta/models/artist:streamGenerateContent?alt=sse"
	for _, c := range []struct {
		modality, mime string
		bytes, most    int
	}{{"IMAGE", "image/png", 8, 4}, {"audio", "audio/L16", 64_000, 160}} {
		t.Run(c.modality, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, on network) {
				piece := fmt.Sprintf(`{"candidates":[{"content":{"parts":[{"inlineData":{"mimeType":%q,"data":%q}}]}}]}`, c.mime, strings.Repeat("A", c.bytes))
				r := newScripted(t, on, cent/2, func(w http.ResponseWriter, q *http.Request, _ string) {
					for i := 0; i < 2*c.most && q.Context().Err() == nil; i++ {
						send(w, piece)
						lasts(q, time.Second)
					}
				}, func(p *Provider) { p.Kind = KindGemini })
				body := `{"generation_config":{"response_modalities":["` + c.modality + `"]},` + sayGemini[1:]
				if status, _, got := r.post(path, body); status != 403 || r.posts.Load() > 0 {
					t.Fatalf("with room for text alone: %d %.200s", status, got)
				}
				r.node.with(func() { r.node.limit = 40 * cent })
				_, _, got := r.post(path, body)
				if n := strings.Count(got, "inlineData"); n > c.most || n < c.most*9/10 || !strings.Contains(got, "PERMISSION_DENIED") {
					t.Errorf("%d pieces came, want about %d and a refusal", n, c.most)
				}
				if line := r.node.lines(t, 1)[0]; r.node.spent() < 36*cent || r.node.spent() > 53*cent {
					t.Errorf("%d are spent: %+v", r.node.spent(), line)
				}
			})
		})
	}
}

func TestOwnProviderCannotHideThatAnIDIsAnotherAccounts(t *testing.T) {
	t.Parallel()
	inVirtualTime(t, func(t *testing.T, on network) {
		r := newCloudRig(t, on, 0, cloudProviders)
		r.node.with(func() {
			r.node.keep([]nodeapi.StoredResponse{{Account: "other", ID: "rs_1", Kind: "item", Provider: "az", Scope: "all"}})
		})
		rs := &responses{client: r.gateway.opts.Client, unsent: map[responseKey]nodeapi.StoredResponse{}}
		rs.made(nodeapi.StoredResponse{Account: "acme", ID: "rs_1", Kind: "item", Provider: "mine", Scope: "account"})
		k, err := rs.look(t.Context(), owner{account: "acme"}, []provider.Reference{{Kind: provider.ObjectItem, ID: "rs_1", Replayed: true}})
		if err != nil || !k.foreign["rs_1"] {
			t.Errorf("%+v, %v", k, err)
		}
	})
}
