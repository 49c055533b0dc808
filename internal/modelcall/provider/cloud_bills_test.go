package provider

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestGroundingIsBilledByTheDistinctQuery(t *testing.T) {
	const (
		search, maps, urls = `{"googleSearch":{}}`, `{"google_maps":{}}`, `{"urlContext":{}}`
		page, place        = `{"web":{"uri":"u"}}`, `{"maps":{"uri":"u"}}`
	)
	grounded := func(members string) string { return `"groundingMetadata":{` + members + `}` }
	for name, c := range map[string]struct {
		tools  string
		chunks []string
		want   string // input tokens, searches, queries of Maps, marks
	}{
		"repeated queries":        {search, []string{grounded(`"webSearchQueries":["a","b","\u0061",""]`)}, "10 2 0 []"},
		"queries in two chunks":   {search, []string{grounded(`"webSearchQueries":["a","b"]`), grounded(`"webSearchQueries":["b","c"]`)}, "10 3 0 []"},
		"places after the query":  {maps + "," + search, []string{grounded(`"webSearchQueries":["a","b"]`), grounded(`"groundingChunks":[` + place + `]`)}, "10 0 2 []"},
		"a place without a query": {maps, []string{grounded(`"groundingChunks":[` + place + `]`)}, "10 0 1 []"},
		"no place was found":      {maps, []string{grounded(`"webSearchQueries":["a"]`)}, "10 0 0 []"},
		"places and pages":        {maps + "," + search, []string{grounded(`"webSearchQueries":["a"],"groundingChunks":[` + place + "," + page + `]`)}, "10 1 1 [tool.googleMaps]"},
		"fetched pages":           {urls, []string{grounded(`"groundingChunks":[` + page + `]`)}, "1010 0 0 []"},
		"only the search ran":     {urls + "," + search, []string{grounded(`"webSearchQueries":["a"]`)}, "10 1 0 []"},
		"only the fetch ran":      {urls + "," + search, []string{`"urlContextMetadata":{"urlMetadata":[{}]}`}, "1010 0 0 []"},
		"both ran":                {urls + "," + search, []string{`"urlContextMetadata":{"urlMetadata":[{}]},` + grounded(`"webSearchQueries":["a"]`)}, "1010 1 0 [usageMetadata.toolUsePromptTokenCount]"},
	} {
		const usage = `"usageMetadata":{"promptTokenCount":10,"toolUsePromptTokenCount":1000,"candidatesTokenCount":5,"totalTokenCount":1015}`
		r := cloudRequest(t, geminiPath, `{"tools":[`+c.tools+`]}`)
		s := NewStream(r)
		for _, chunk := range c.chunks {
			s.Pass([]byte(`data: {"candidates":[{` + chunk + "}]}\n\n"))
		}
		s.Pass([]byte(`data: {"candidates":[{"finishReason":"STOP"}],` + usage + "}\n\n"))
		whole := ReadAnswer(r, []byte(`{`+usage+`,"candidates":[{`+strings.Join(c.chunks, "},{")+`}]}`))
		for _, a := range []*Answer{whole, &s.Answer} {
			if got := fmt.Sprint(a.Usage.Input, a.Usage.Searches, a.Usage.MapsQueries, a.Uncertain); got != c.want || !a.Told {
				t.Errorf("%s: %s, want %s", name, got, c.want)
			}
		}
	}
}

func TestAPromptThatAGuardrailBlocksCostsNoTokens(t *testing.T) {
	const (
		zeros      = `"usage":{"inputTokens":0,"outputTokens":0,"totalTokens":0}`
		output     = `"output":{"message":{"content":[{"text":"Not here."}]}}`
		claude     = `{"type":"message","content":[{"type":"text","text":"Not here."}]`
		intervened = `,"amazon-bedrock-guardrailAction":"INTERVENED"}`
	)
	counts := func(in, out string) http.Header {
		return http.Header{"X-Amzn-Bedrock-Input-Token-Count": {in}, "X-Amzn-Bedrock-Output-Token-Count": {out}}
	}
	for _, c := range []struct {
		path, request, body string
		header              http.Header
		believed            bool
		input               int64
	}{
		{conversePath, `{}`, `{` + output + `,` + zeros + `,"stopReason":"guardrail_intervened"}`, nil, true, 0},
		{conversePath, `{}`, `{` + output + `,` + zeros + `,"stopReason":"end_turn"}`, nil, false, 0},
		{invokePath, `{"anthropic_version":"v"}`, claude + intervened, nil, true, 0},
		{invokePath, `{"anthropic_version":"v"}`, claude + `}`, counts("0", "0"), false, 0},
		{invokePath, `{}`, `{"generation":"Not here."` + intervened, counts("0", "0"), true, 0},
		{invokePath, `{}`, `{"generation":"Not here."` + intervened, counts("9", "30"), true, 9}, // the output was blocked
	} {
		r := cloudRequest(t, c.path, c.request)
		a := ReadAnswer(r, []byte(c.body))
		if a.ReadHeader(r, c.header.Get); a.Told != c.believed || a.Usage.Input != c.input {
			t.Errorf("%s, %v: believed %v, %+v", c.body, c.header, a.Told, a.Usage)
		}
	}
	s := NewStream(cloudRequest(t, conversePath+"-stream", `{}`))
	for _, e := range [][2]string{{"contentBlockDelta", `{"delta":{"text":"Not here."}}`}, {"messageStop", `{"stopReason":"guardrail_intervened"}`}, {"metadata", `{` + zeros + `}`}} {
		converse{}.readEvent(s, []byte(e[0]), []byte(e[1]))
	}
	invoked := NewStream(cloudRequest(t, invokePath+"-with-response-stream", `{}`))
	invoked.invokedChunk([]byte(`{"generation":"Not here.","amazon-bedrock-invocationMetrics":{"inputTokenCount":0,"outputTokenCount":0}` + intervened))
	if !s.Told || !invoked.Told {
		t.Errorf("zeros in a stream are believed of Converse: %v, of an invoked model: %v", s.Told, invoked.Told)
	}
}

func TestAnEmbeddedImageIsBilledByThePiece(t *testing.T) {
	image := strings.Repeat("QUJD", 100_000)
	for _, c := range []struct{ request, tokens, want string }{
		{`{"inputImage":"` + image + `"}`, "0", "0 1 []"},
		{`{"inputImage":"` + image + `","inputText":"A heron"}`, "3", "3 1 []"},
		{`{"inputImage":null,"inputText":"A heron"}`, "3", "3 0 []"},
		{`{"singleEmbeddingParams":{"image":{"source":{"bytes":"` + image + `"}}}}`, "0", "0 1 []"},
		{`{"singleEmbeddingParams":{"video":{"source":{"bytes":"` + image + `"}}}}`, "0", "0 0 [usage.missing input.video]"},
		{`{"inputType":"image","mediaSource":{"base64String":"` + image + `"}}`, "0", "0 1 []"},
	} {
		r := cloudRequest(t, "/model/a.embed/invoke", c.request)
		a := ReadAnswer(r, []byte(`{"embedding":[0.1]}`))
		a.ReadHeader(r, http.Header{"X-Amzn-Bedrock-Input-Token-Count": {c.tokens}}.Get)
		if got := fmt.Sprint(a.Usage.Input, a.Usage.InputImages, a.Uncertain); got != c.want || r.Input > 2*mediaTokens || a.Told == strings.Contains(got, "missing") {
			t.Errorf("%.60s: %s with an estimate of %d tokens, want %s", c.request, got, r.Input, c.want)
		}
	}
}

func TestALargerImageNeverReservesLess(t *testing.T) {
	var before int64
	for _, size := range []string{"512", "1K", "2k", "4K", "8K", "16K"} {
		tokens := cloudRequest(t, geminiPath, `{"generationConfig":{"responseModalities":["IMAGE"],"imageConfig":{"imageSize":"`+size+`"}}}`).ImageTokens()
		if tokens < before || tokens == 0 {
			t.Errorf("%s reserves %d tokens, and the size before it %d", size, tokens, before)
		}
		before = tokens
	}
}
