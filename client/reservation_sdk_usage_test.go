package client_test

import (
	"encoding/json"
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/client"
)

// sentFor returns the event that a node gets for the reports of a call that has reserved 10 tokens.
func sentFor(t *testing.T, encoding client.Encoding, reports ...any) (e client.Event) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		c := newClient(t, nodes, func(o *client.Options) { o.Encoding = encoding })
		r, err := c.Reserve(t.Context(), client.CheckRequest{Key: "k", Usage: client.Usage{"tokens": 10}}, time.Minute)
		if err == nil {
			err = r.CommitUsage(t.Context(), reports...)
		}
		if err = errors.Join(err, json.Unmarshal([]byte(nodes[0].cluster.events[r.Event(nil).ID]), &e)); err != nil {
			t.Fatal(err)
		}
	})
	return e
}

// The Python and TypeScript clients, and the node's reader, are tested with the same file.
func TestAProvidersUsageIsSentAsItComes(t *testing.T) {
	var cases []struct {
		Name    string
		Reports []any
		Sent    map[string]any
	}
	text, err := os.ReadFile("testdata/provider_usage.json")
	if err = errors.Join(err, json.Unmarshal(text, &cases)); err != nil {
		t.Fatal(err)
	}
	for _, tc := range cases {
		for _, encoding := range []client.Encoding{client.JSON, client.MsgPack} {
			e := sentFor(t, encoding, tc.Reports...)
			if diff := cmp.Diff(tc.Sent, e.RawUsage); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tc.Name, diff)
			}
			isReserved := e.Basis == client.BasisHeld && e.Usage["tokens"] == 10
			if isReserved != (tc.Sent == nil) || tc.Sent != nil && len(e.Usage) > 0 {
				t.Errorf("%s: the usage is %v, with the basis %q", tc.Name, e.Usage, e.Basis)
			}
		}
	}
}

func TestOnlyNumbersAndLabelsOfAGoValueAreSent(t *testing.T) {
	type usage struct {
		Input  int64  `json:"input_tokens"`
		Output int64  `json:"output_tokens"`
		Tier   string `json:"service_tier"`
	}
	type response struct {
		Text  string
		Usage *usage
	}
	const unknown = `{"unknown":1}`
	for name, tc := range map[string]struct {
		reports []any
		sent    string
	}{
		"a stream of structs":  {[]any{usage{}, &usage{8, 1, "flex"}, usage{Output: 5}}, `{"input_tokens":8,"output_tokens":5,"service_tier":"flex"}`},
		"a whole response":     {[]any{response{"secret", &usage{Input: 8, Tier: "a secret"}}}, `{"input_tokens":8}`},
		"no usage":             {[]any{nil, (*usage)(nil), usage{}, response{}, json.RawMessage(`{"input_tokens":0}`)}, "null"},
		"a text":               {[]any{"secret"}, unknown},
		"a map of texts":       {[]any{map[string]string{"content": "secret"}}, unknown},
		"no JSON":              {[]any{math.NaN()}, unknown},
		"texts in keys, lists": {[]any{json.RawMessage(`{"a secret":1,"n":2.0,"ids":[1,"secret",[{"x":1}],{"x":true,"y":0.5}]}`)}, `{"ids":[{"y":0.5}],"n":2}`},
		"a deep object":        {[]any{json.RawMessage(`{"a":{"b":{"c":{"d":{"n":1,"e":{"n":1}}}}}}`)}, `{"a":{"b":{"c":{"d":{"n":1}}}}}`},
	} {
		if got, _ := json.Marshal(sentFor(t, client.JSON, tc.reports...).RawUsage); string(got) != tc.sent {
			t.Errorf("%s: sent %s, want %s", name, got, tc.sent)
		}
	}
}

func FuzzCommitUsage(f *testing.F) {
	f.Add(`{"usage":{"input_tokens":8,"details":[{"type":"a b","n":1e400}]},"text":"a b"}`, `{"details":{"n":0}}`)
	f.Fuzz(func(t *testing.T, first, second string) {
		e := sentFor(t, client.JSON, json.RawMessage(first), json.RawMessage(second))
		sent, _ := json.Marshal(e.RawUsage)
		if strings.ContainsAny(string(sent), ` \`) || e.RawUsage == nil && e.Basis != client.BasisHeld {
			t.Errorf("sent %s, with the basis %q", sent, e.Basis)
		}
	})
}
