package provider

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

const chatPath, responsesPath, messagesPath = "/v1/chat/completions", "/v1/responses", "/v1/messages"

func read(t *testing.T, path, body string) *Request {
	t.Helper()
	r, err := Read(Find(path), []byte(body))
	if err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return r
}

func TestBodyGoesOutAsItCameButForUsageAndAliases(t *testing.T) {
	const ask = `"stream_options":{"include_usage":true}`
	for _, c := range []struct{ path, body, model, want string }{
		{chatPath, `{"model":"m", "messages":[ ]}`, "m", `{"model":"m", "messages":[ ]}`},
		{chatPath, ` {"stream":true,"model":"m"}`, "m", ` {` + ask + `,"stream":true,"model":"m"}`},
		{chatPath, `{"stream":true,"model":"m","stream_options":null}`, "m", `{"stream":true,"model":"m",` + ask + `}`},
		{chatPath, `{"stream":true,"model":"m","stream_options":{ }}`, "m", `{"stream":true,"model":"m","stream_options":{"include_usage":true }}`},
		{chatPath, `{"stream":true,"model":"m","stream_options":{"x":1}}`, "m", `{"stream":true,"model":"m","stream_options":{"include_usage":true,"x":1}}`},
		{chatPath, `{"stream":true,"stream_options":{"include_usage": false},"model":"m"}`, "m", `{"stream":true,"stream_options":{"include_usage": true},"model":"m"}`},
		{chatPath, `{"stream":true,"model":"m",` + ask + `}`, "m", `{"stream":true,"model":"m",` + ask + `}`},
		{chatPath, `{"stream":true,"model" : "fast"}`, "gpt-\"4", `{` + ask + `,"stream":true,"model" : "gpt-\"4"}`},
		{"/v1/completions", `{"stream":true,"model":"m"}`, "m", `{` + ask + `,"stream":true,"model":"m"}`},
		{responsesPath, `{"stream":true,"model":"m"}`, "m", `{"stream":true,"model":"m"}`},
		{messagesPath, `{"stream":true,"model":"fast","max_tokens":1}`, "claude", `{"stream":true,"model":"claude","max_tokens":1}`},
	} {
		got := read(t, c.path, c.body).Body(c.model)
		if string(got) != c.want {
			t.Errorf("%s %s\ngoes out as %s\nwant        %s", c.path, c.body, got, c.want)
		}
		if !json.Valid(got) {
			t.Errorf("%s is not JSON", got)
		}
	}
}

func TestBodiesThatParsersReadDifferentlyAreRefused(t *testing.T) {
	for _, c := range []struct{ path, body, want string }{
		{chatPath, `{"model":"a","model":"b"}`, `both "model" and "model"`},
		{chatPath, `{"model":"a","MODEL":"b"}`, `both "model" and "MODEL"`},
		{chatPath, `{"model":"a","mod\u0065l":"b"}`, `both "model" and "model"`},
		{chatPath, `{"model":"a","\u017ftream":true,"stream":false}`, `at its top level`},
		{chatPath, `{"model":"a","stream":true,"stream_options":{"include_usage":true,"include_usage":false}}`, `include_usage twice`},
		{chatPath, `{"model":"a","stream":true,"stream_options":{"Include_usage":true}}`, `capital letters`},
		{chatPath, `{"model":"a","stream":true,"Stream_options":{"include_usage":false}}`, `Send it as "stream_options"`},
		{responsesPath, `{"model":"a","Previous_response_id":"resp_1"}`, `Send it as "previous_response_id"`},
		{chatPath, `{"model":"a","stream":true,"stream_options":0}`, `is not an object`},
		{chatPath, `{"model":"a"`, `not a JSON object`},
		{chatPath, `{"model":"a"} {}`, `not a JSON object`},
		{chatPath, `["model"]`, `not a JSON object`},
		{chatPath, ``, `not a JSON object`},
		{chatPath, `{"messages":[]}`, `Missing required parameter: 'model'`},
		{chatPath, `{"model":"a"` + manyNames(200) + `}`, `more than 128`},
	} {
		if _, err := Read(Find(c.path), []byte(c.body)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80s: %v, want %q", c.body, err, c.want)
		}
	}
}

func manyNames(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(`,"x` + strings.Repeat("y", i) + `":1`)
	}
	return b.String()
}

func TestRequestSaysWhatItAsksFor(t *testing.T) {
	r := read(t, chatPath, `{"model":"m","max_tokens":100,"n":3,"service_tier":"flex","stream":true,"messages":[{"role":"user","content":"Hello there, how are you?"}]}`)
	if r.Limit != 300 || r.Choices != 3 || r.Tier != "flex" || !r.HideUsage || r.Input < 7 || r.Input > 30 {
		t.Errorf("%+v", r)
	}
	for path, fields := range map[string]string{
		chatPath:          `"max_completion_tokens":7,"max_output_tokens":9`,
		responsesPath:     `"max_output_tokens":7,"max_tokens":9`,
		messagesPath:      `"max_tokens":7,"max_output_tokens":9`,
		"/v1/completions": `"max_tokens":7,"max_completion_tokens":9`,
	} {
		if r := read(t, path, `{"model":"m",`+fields+`}`); r.Limit != 7 {
			t.Errorf("%s takes %s for a limit of %d", path, fields, r.Limit)
		}
	}
	picture := read(t, chatPath, `{"model":"m","messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"data:image/png;base64,`+strings.Repeat("A", 1<<20)+`"}}]}]}`)
	if picture.Input > 2*mediaTokens {
		t.Errorf("a picture of a megabyte is taken for %d tokens", picture.Input)
	}
}

func TestWhatACallContinuesIsReadAsTheProviderReadsIt(t *testing.T) {
	for _, c := range []struct{ fields, want string }{
		{`"conversation":"conv_1"`, "conv_1"},
		{`"conversation":{"id":"conv_1"}`, "conv_1"},
		{`"conversation":{"i\u0064":"conv_1"}`, "conv_1"},
		{`"previous_response_id":"resp_1","conversation":null`, "resp_1"},
		{`"conversation":"conv_1","previous_response_id":null`, "conv_1"},
		{`"previous_response_id":null,"conversation":null`, ""},
		{`"previous_response_id":""`, ""},
	} {
		if r := read(t, responsesPath, `{"model":"m",`+c.fields+`}`); r.Previous != c.want {
			t.Errorf("%s continues %q, want %q", c.fields, r.Previous, c.want)
		}
	}
	for _, fields := range []string{
		`"previous_response_id":"resp_1","conversation":"conv_1"`,
		`"conversation":{"id":"conv_1","i\u0064":"conv_2"}`,
		`"conversation":{}`,
		`"conversation":["conv_1"]`,
		`"previous_response_id":{"id":"resp_1"}`,
	} {
		if r, err := Read(Find(responsesPath), []byte(`{"model":"m",`+fields+`}`)); err == nil {
			t.Errorf("%s continues %q", fields, r.Previous)
		}
	}
}

// Whatever a valid body is, the one that goes out is valid, and the provider reads the model that was judged.
func FuzzRead(f *testing.F) {
	for _, s := range []string{`{"model":"m","stream":true}`, `{"stream":true,"stream_options":{"include_usage":false},"model":"m"}`, `{"model":"m","stream":true,"stream_options":{}}`, `{"model":{"a":"}"},"n":1e9}`, `{"model":"m","stream":true,"stream_options":{"Include_usage":false}}`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, path := range []string{chatPath, responsesPath, messagesPath} {
			r, err := Read(Find(path), bytes.Clone(b))
			if err != nil {
				continue
			}
			var sent struct {
				Model          string
				Stream         any
				Stream_options struct{ Include_usage any }
			}
			out := r.Body("alias")
			if !json.Valid(out) {
				t.Fatalf("%q goes out as %q", b, out)
			}
			if json.Unmarshal(out, &sent) == nil && (sent.Model != "alias" || r.HideUsage && sent.Stream_options.Include_usage != true) {
				t.Fatalf("%q goes out as %q", b, out)
			}
		}
	})
}
