package guardrail

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
)

const (
	card        = "4111111111111111"
	placeholder = `["card"]`
	banned      = "forbidden-topic"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func codeOf(err error) client.Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// service masks card and blocks banned, in both contracts. It refuses what is not in them.
type service struct {
	instead http.HandlerFunc
	joins   bool // as Bedrock: it has one output for all texts

	mu       sync.Mutex
	requests [][]string
	last     *http.Request
	lastBody string
}

func (s *service) texts() []string { return slices.Concat(s.requests...) }

var bedrockPath = regexp.MustCompile(`^/guardrail/[^/]+/version/(DRAFT|\d+)/apply$`)

func (s *service) RoundTrip(r *http.Request) (*http.Response, error) {
	body, w := must(io.ReadAll(r.Body)), httptest.NewRecorder()
	var in struct {
		InputType   string          `json:"input_type"`
		RequestData *map[string]any `json:"request_data"`
		Texts       []string
		Source      string
		Content     []struct{ Text struct{ Text string } }
	}
	must(0, json.Unmarshal(body, &in))
	for _, c := range in.Content {
		in.Texts = append(in.Texts, c.Text.Text)
	}
	s.mu.Lock()
	s.requests, s.last, s.lastBody = append(s.requests, in.Texts), r, string(body)
	s.mu.Unlock()
	all, isBedrock := strings.Join(in.Texts, ""), bedrockPath.MatchString(r.URL.EscapedPath())
	var masked, outputs []any
	for _, text := range in.Texts {
		text = strings.ReplaceAll(text, card, placeholder)
		masked, outputs = append(masked, text), append(outputs, map[string]string{"text": text})
	}
	if s.joins {
		outputs = outputs[:1]
	}
	const assessed = `{"action":"GUARDRAIL_INTERVENED","outputs":%s,"assessments":[{"sensitiveInformationPolicy":{"piiEntities":[{"action":"ANONYMIZED"},{"action":%q}]}}]}`
	switch blocks, masks := strings.Contains(all, banned), strings.Contains(all, card); {
	case s.instead != nil:
		s.instead(w, r)
	case isBedrock && (in.Source != "INPUT" && in.Source != "OUTPUT" || len(all) > 25_000), !isBedrock && (in.RequestData == nil || in.InputType == ""):
		w.WriteHeader(http.StatusBadRequest)
	case isBedrock && blocks:
		fmt.Fprintf(w, assessed, `[{"text":"Not here"}]`, "BLOCKED")
	case isBedrock && masks:
		fmt.Fprintf(w, assessed, must(json.Marshal(outputs)), "NONE")
	case blocks:
		fmt.Fprint(w, `{"action":"BLOCKED","blocked_reason":"Not here"}`)
	case masks:
		fmt.Fprintf(w, `{"action":"GUARDRAIL_INTERVENED","texts":%s}`, must(json.Marshal(masked)))
	default:
		fmt.Fprint(w, `{"action":"NONE"}`)
	}
	return w.Result(), r.Context().Err()
}

func newScreen(over *service, change ...func(*client.Guardrail)) *Screen {
	g := client.Guardrail{ID: "pii", Type: "http", URL: "http://scan/check", Scan: "both"}
	for _, f := range change {
		f(&g)
	}
	return &Screen{
		Guardrails: []Guardrail{{g, over}}, Caller: Caller{Account: "acme", Key: "key_1", Model: "m"}, Verdicts: new(Verdicts),
		Explain: func(err error) string { return err.Error() }, Report: func(Outcome) {}, Refused: func(*Error) {},
	}
}

func atBedrock(g *client.Guardrail) {
	g.Type, g.URL, g.Region, g.Credential = TypeBedrock, "", "eu-west-1", "bedrock-key"
	g.GuardrailID, g.GuardrailVersion = "arn:aws:bedrock:eu-west-1:123456789012:guardrail/abc", "3"
}

func inMode(mode string) func(*client.Guardrail) { return func(g *client.Guardrail) { g.Mode = mode } }

// pass scans a request of these texts, and returns them as they pass.
func pass(s *Screen, texts ...string) ([]string, error) {
	masked, err := s.Body(context.Background(), Request, "", must(json.Marshal(texts)))
	if masked != nil {
		texts = nil
		must(0, json.Unmarshal(masked, &texts))
	}
	return texts, err
}

func TestModes(t *testing.T) {
	for _, c := range []struct {
		mode        string
		texts, want []string
		notes       string
	}{
		{"enforce", []string{"a", "b"}, []string{"a", "b"}, ""},
		{"enforce", []string{"a", "b " + card}, []string{"a", "b " + placeholder}, "pii:masked"},
		{"enforce", []string{card, banned}, nil, "pii:blocked"},
		{"redact", []string{"a", card, "b", "c " + banned, "d"}, []string{"a", placeholder, "b", Notice, "d"}, "pii:masked"},
		{"redact", []string{banned[:5], banned[5:]}, nil, "pii:blocked"}, // no single text is to blame
		{"observe", []string{card, banned}, []string{card, banned}, "pii:observed"},
		{"observe", []string{card}, []string{card}, "pii:observed"},
	} {
		for name, s := range map[string]*Screen{
			"http": newScreen(new(service), inMode(c.mode)), "bedrock": newScreen(new(service), inMode(c.mode), atBedrock),
			"bedrock with one output": newScreen(&service{joins: true}, inMode(c.mode), atBedrock),
		} {
			for turn := range 2 {
				got, err := pass(s, c.texts...)
				if e, ok := errors.AsType[*Error](err); ok && e.Code == client.CodeGuardrailBlocked && e.Reason == "Not here" {
					got, err = nil, nil
				}
				if !slices.Equal(got, c.want) || err != nil || s.Notes() != c.notes {
					t.Errorf("%s, %s, turn %d: %q became %q (%v, %q), want %q (%q)", name, c.mode, turn, c.texts, got, err, s.Notes(), c.want, c.notes)
				}
			}
		}
	}
}

func TestSignedReasoningThatIsBlockedCannotBeRedacted(t *testing.T) {
	s := newScreen(new(service), inMode("redact"))
	for turn := range 2 {
		_, err := s.Body(t.Context(), Request, "", []byte(`{"content":[{"type":"thinking","thinking":"So `+banned+`","signature":"s"}]}`))
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != client.CodeGuardrailBlocked {
			t.Errorf("turn %d: %v", turn, err)
		}
	}
}

func TestRequestsFollowTheContracts(t *testing.T) {
	over := new(service)
	s := newScreen(over, func(g *client.Guardrail) {
		g.Credential, g.Headers, g.Params = "secret", map[string]string{"X-Team": "red"}, map[string]any{"threshold": 0.5}
	})
	s.CallID, s.Caller.Member, s.Caller.EndUser = "evt_1", "ada@acme.test", "u-17"
	must(pass(s, "<hi>"))
	want := `{"input_type":"request","litellm_call_id":"evt_1","texts":["<hi>"],"model":"m","request_data":{"user_api_key_hash":"key_1",` +
		`"user_api_key_user_id":"ada@acme.test","user_api_key_end_user_id":"u-17","user_api_key_org_id":"acme"},"additional_provider_specific_params":{"threshold":0.5}}` + "\n"
	if h := over.last.Header; over.lastBody != want || over.last.URL.String() != "http://scan/check" || h.Get("X-Api-Key") != "secret" || h.Get("X-Team") != "red" {
		t.Errorf("the service got %v %v %s", over.last.URL, h, over.lastBody)
	}
	must(newScreen(over, atBedrock).Body(t.Context(), Response, "", []byte(`{"text":"hi"}`)))
	url := "https://bedrock-runtime.eu-west-1.amazonaws.com/guardrail/arn%3Aaws%3Abedrock%3Aeu-west-1%3A123456789012%3Aguardrail%2Fabc/version/3/apply"
	if over.lastBody != `{"source":"OUTPUT","content":[{"text":{"text":"hi"}}]}`+"\n" || over.last.URL.String() != url || over.last.Header.Get("Authorization") != "Bearer bedrock-key" {
		t.Errorf("Bedrock got %v %v %s", over.last.URL, over.last.Header, over.lastBody)
	}
}

func TestHistoryIsScannedOnceForEachCallerAndSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		over := new(service)
		s := newScreen(over)
		first := must(pass(s, "system", "pay with "+card))
		second := must(pass(s, "system", "pay with "+card, "and then"))
		must(pass(s, "system"))
		s.Caller.Account = "other"
		must(pass(s, "system"))
		s.Guardrails[0].UpdatedAt = new(time.Now())
		must(pass(s, "system"))
		time.Sleep(verdictTTL)
		must(pass(s, "system"))
		want := [][]string{{"system", "pay with " + card}, {"and then"}, {"system"}, {"system"}, {"system"}}
		if diff := cmp.Diff(want, over.requests); diff != "" || !slices.Equal(first, second[:2]) {
			t.Errorf("the turns are %q and %q; the service got (-want +got):\n%s", first, second, diff)
		}
	})
}

func TestOnlyPlaceholdersAreRemembered(t *testing.T) {
	text := "Dear Ada, " + card + " is the first, and what follows is private: " + card + ". Regards"
	for _, e := range diff(text, strings.ReplaceAll(text, card, placeholder)) {
		if e.with != placeholder {
			t.Errorf("%q is kept", e.with)
		}
	}
}

func TestALongFindingAndManyShortOnesStaySmallEdits(t *testing.T) {
	key, lines := strings.Repeat("MIIEvQ", 500), strings.Repeat("Card "+card+" was used.\n", 1000)
	edits := diff("Key "+key+" is the server's. "+lines, "Key [KEY] is the server's. "+strings.ReplaceAll(lines, card, placeholder))
	if len(edits) != 1001 || edits[0].with != "[KEY]" {
		t.Errorf("%d edits, the first with %.40q", len(edits), edits[0].with)
	}
}

func TestBedrockGetsLongTextsInParts(t *testing.T) {
	over, lines := new(service), ""
	for n := range 2500 { // a part that repeats another would be remembered
		lines += fmt.Sprintf("Card %s was used %d times.\n", card, n)
	}
	got := must(pass(newScreen(over, atBedrock), "a", lines, strings.Repeat("é", 20_000), "b"))
	if got[1] != strings.ReplaceAll(lines, card, placeholder) || len(strings.Join(over.texts(), "")) != len(lines)+40_002 {
		t.Errorf("%d cards are left after %d requests", strings.Count(got[1], card), len(over.requests))
	}
}

func TestOnlyAVerdictLetsTextsPass(t *testing.T) {
	says := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status); fmt.Fprint(w, body) }
	}
	const unavailable, blocked = client.CodeGuardrailUnavailable, client.CodeGuardrailBlocked
	for name, c := range map[string]struct {
		service      http.HandlerFunc
		closed, open client.Code
	}{
		"an error":          {says(500, `{"action":"NONE","detail":"my secret"}`), unavailable, ""},
		"a redirect":        {says(307, `{"action":"NONE"}`), unavailable, ""},
		"no action":         {says(200, `{}`), unavailable, ""},
		"another action":    {says(200, `{"action":"my secret"}`), unavailable, ""},
		"no JSON":           {says(200, `my secret`), unavailable, ""},
		"too much":          {says(200, `{"action":"NONE"}`+strings.Repeat(" ", 2<<20)), unavailable, ""},
		"silence":           {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, unavailable, ""},
		"a block with more": {says(200, `{"action":"BLOCKED","texts":7,"blocked_reason":{}}`), blocked, blocked},
		"too few texts":     {says(200, `{"action":"GUARDRAIL_INTERVENED","texts":["x"]}`), unavailable, unavailable},
	} {
		synctest.Test(t, func(t *testing.T) {
			for failOpen, want := range map[bool]client.Code{false: c.closed, true: c.open} {
				over, began := &service{instead: c.service}, time.Now()
				s := newScreen(over, func(g *client.Guardrail) { g.FailOpen = failOpen })
				_, err := pass(s, "my secret", "b")
				if codeOf(err) != want || strings.Contains(fmt.Sprint(err), "secret") || time.Since(began) > defaultTimeout || want == "" && s.Notes() != "pii:failed_open" {
					t.Errorf("%s, fail_open %v: %v after %v, with notes %q; want %q", name, failOpen, err, time.Since(began), s.Notes(), want)
				}
				if _, _ = pass(s, "my secret", "b"); len(over.requests) != 2 {
					t.Errorf("%s was remembered", name)
				}
			}
		})
	}
}

func TestEachGuardrailSeesTheMasksBeforeIt(t *testing.T) {
	second, ofResponses := new(service), new(service)
	s := newScreen(new(service))
	s.Guardrails = append(s.Guardrails, newScreen(second, atBedrock).Guardrails[0], newScreen(ofResponses, func(g *client.Guardrail) { g.Scan = "responses" }).Guardrails[0])
	if must(pass(s, card)); !slices.Equal(second.texts(), []string{placeholder}) || ofResponses.requests != nil {
		t.Errorf("the second got %q, and the one for responses %q", second.texts(), ofResponses.texts())
	}
}
