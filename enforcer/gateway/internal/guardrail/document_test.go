package guardrail

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"mime/multipart"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

// recordings has more requests to plant a marker in each string of, such as payloads/snapshots of
// https://github.com/braintrustdata/lingua.
//
//	go test ./enforcer/gateway/internal/guardrail -run Marker -recordings DIR
var recordings = flag.String("recordings", "", "a folder with more requests, in files whose names end in request.json")

// exempt is written apart from exempt.go. Strings with these names need not reach a guardrail, outside a tool's data.
var exempt = strings.Fields(`
	id call_id tool_call_id tool_use_id toolUseId file_id previous_response_id modelId caller_id container_id
	type media_type mimeType responseMimeType input_type
	model role name namespace status phase format detail mode ttl include required $schema $ref
	tool_choice service_tier serviceTier effort reasoning_effort verbosity anthropic_version prompt_cache_key
	signature thoughtSignature encrypted_content encrypted_index jsonrpc method`)

// plant puts a marker of its own in each string, and notes where. Arguments stay JSON.
func plant(v any, path string, planted map[string]string) any {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			v[name] = plant(member, path+"."+name, planted)
		}
	case []any:
		for i, element := range v {
			v[i] = plant(element, path, planted)
		}
	case string:
		var arguments map[string]any
		if strings.HasSuffix(path, ".arguments") && json.Unmarshal([]byte(v), &arguments) == nil {
			return string(must(json.Marshal(plant(arguments, path, planted))))
		}
		marker := fmt.Sprintf("<marker%d>", len(planted))
		planted[marker] = path
		return v + marker
	}
	return v
}

func inToolData(path string) bool {
	return slices.ContainsFunc(strings.Fields(".arguments. .args. .content.input. .toolUse.input. .response. .content.json. etadata. .variables."),
		func(part string) bool { return strings.Contains(path, part) })
}

func TestAMarkerInEachStringReachesTheServiceOrIsExempt(t *testing.T) {
	files := must(filepath.Glob("testdata/requests/*.json"))
	if *recordings != "" {
		must(0, filepath.WalkDir(*recordings, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, "request.json") {
				files = append(files, path)
			}
			return err
		}))
	}
	reached, unseen := 0, map[string]int{}
	for _, file := range files {
		body := must(os.ReadFile(file))
		var requests []any
		if json.Unmarshal(body, &requests) != nil {
			must(0, json.Unmarshal(fmt.Appendf(nil, "[%s]", body), &requests))
		}
		for _, request := range requests {
			planted, service := map[string]string{}, new(service)
			marked := must(json.Marshal(plant(request, "", planted)))
			if masked, err := newScreen(service).Body(t.Context(), Request, "", marked); masked != nil || err != nil {
				t.Fatalf("%s has no finding, and became %s (%v)", file, masked, err)
			}
			seen := strings.Join(service.texts(), "\n")
			for marker, path := range planted {
				name := path[strings.LastIndexByte(path, '.')+1:]
				if strings.Contains(seen, marker) {
					reached++
				} else if unseen[name]++; !slices.Contains(exempt, name) || inToolData(path) {
					t.Errorf("%s: %s has not reached the service", file, path)
				}
			}
		}
	}
	if t.Logf("%d files; %d strings have reached the service; exempt: %v", len(files), reached, unseen); reached < 70 {
		t.Errorf("only %d strings have reached the service", reached)
	}
}

func TestWhatIsAText(t *testing.T) {
	b64 := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	png := b64("\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR and so on, for many bytes")
	for _, c := range []struct {
		body string
		d    Direction
		want []string
	}{
		{`{"model":"m","messages":[{"role":"user","content":"hi"},{"role":"user","content":" "},{"content":"hi"}]}`, Request, []string{"hi"}},
		{`{"role":"some prose","r\u006fle":"user","Role":"other"}`, Request, []string{"some prose", "other"}},
		{`{"a":{"text":"one","text":"two"}}`, Request, []string{"one", "two"}},
		{`{"a":{"arguments":"{\"card\":4111111111111111,\"n\":12,\"s\":\"\\u0041\"}"}}`, Request, []string{"card", "4111111111111111", "n", "s", "A"}},
		{`{"a":{"arguments":"{\"cut\":"}}`, Request, []string{`{"cut":`}},
		{`{"source":{"data":"` + png + `","type":"base64"},"url":"data:image/png;base64,` + png + `"}`, Request, nil},
		{`{"source":{"data":"` + png + `","type":"text"}}`, Request, []string{png}},
		{`{"text":"data:image/png;base64,` + png + `"}`, Request, []string{"data:image/png;base64," + png}},
		{`{"inlineData":{"data":"` + b64("a,b\n1,2") + `"},"file_data":"data:text/plain;base64,` + b64("notes") + `"}`, Request, []string{"a,b\n1,2", "notes"}},
		{`{"bytes":"` + b64("%PDF-1.7 and the rest of a document") + `"}`, Request, nil},
		{`{"data":"4111111111111111"}`, Request, []string{"4111111111111111"}},
		{`{"type":"redacted_thinking","data":"R0"}`, Request, nil},
		{`{"instructions":"mine","reasoning":{"summary":"auto"},"tools":[{"description":"mine"}],"usage":{"tier":"x"},"output":[{"text":"its","logprobs":[{"token":"it"}]}]}`, Response, []string{"its"}},
		{`{"result":{"structuredContent":[{"name":"Bob","n":4111111111111111}]}}`, Response, []string{"name", "Bob", "n", "4111111111111111"}},
		{`{"result":{"action":"accept","content":{"name":"Bob"}}}`, Request, []string{"accept", "name", "Bob"}},
		{`{"params":{"inputResponses":{"form":{"id":"Bob"}}}}`, Request, []string{"form", "id", "Bob"}},
		{`{"error":{"code":-32000,"data":{"customer_id":"Bob"}}}`, Response, []string{"customer_id", "Bob"}},
		{"A transcript.", Response, []string{"A transcript."}},
	} {
		service := new(service)
		must(newScreen(service).Body(t.Context(), c.d, "", []byte(c.body)))
		if diff := cmp.Diff(c.want, service.texts()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.body, diff)
		}
	}
}

func TestAMaskChangesOnlyItsOwnBytes(t *testing.T) {
	for _, c := range []struct {
		d          Direction
		body, want string
	}{
		{Request, `{ "text" : "caf\u00e9 \ud83d\ude00 \/ CARD <b>\n and then another, CARD\t" , "n":1.0}`, ""},
		{Request, `{"a":{"arguments":"{ \"x\": \"caf\\u00e9 CARD\" }"}}`, `{"a":{"arguments":"{ \"x\": \"caf\\u00e9 [\\\"card\\\"]\" }"}}`},
		{Request, `{"a":{"input":{"CARD":CARD}}}`, `{"a":{"input":{"[\"card\"]":"[\"card\"]"}}}`},
		{Request, `{"id":"CARD","a":{"thinking":"CARD","signature":"CARD"},"text":"CARD"}`, `{"id":"CARD","a":{"thinking":"CARD","signature":"CARD"},"text":"[\"card\"]"}`},
		{Request, `{"file_data":"data:text/plain;base64,NDExMTExMTExMTExMTExMQ=="}`, `{"file_data":"data:text/plain;base64,WyJjYXJkIl0="}`},
		{Response, `{"choices":[{"text":"CARD","logprobs":{"tokens":["4111"]}}]}`, `{"choices":[{"text":"[\"card\"]","logprobs":null}]}`},
		{Response, `He said CARD.`, `He said ["card"].`},
	} {
		if c.want == "" {
			c.want = strings.ReplaceAll(c.body, "CARD", `[\"card\"]`)
		}
		got := must(newScreen(new(service)).Body(t.Context(), c.d, "", []byte(strings.ReplaceAll(c.body, "CARD", card))))
		if want := strings.ReplaceAll(c.want, "CARD", card); string(got) != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestTheFieldsOfAFormAreScanned(t *testing.T) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	must(0, form.WriteField("model", "whisper-1"))
	must(must(form.CreateFormFile("file", "a.wav")).Write([]byte("RIFF\x00\x00" + card)))
	must(0, form.WriteField("prompt", "Pay with "+card))
	must(0, form.Close())
	service := new(service)
	got := must(newScreen(service).Body(t.Context(), Request, form.FormDataContentType(), body.Bytes()))
	if want := strings.Replace(body.String(), "with "+card, "with "+placeholder, 1); string(got) != want || len(service.texts()) != 1 {
		t.Errorf("the service got %q, and the form became %q", service.texts(), got)
	}
}

func TestWhatCannotBeScannedIsRefusedUnlessObserved(t *testing.T) {
	half := `{"arguments":"{\"a\":[` + strings.Repeat(`123456,`, maxFields/2) + `0]}"}`
	for _, body := range []string{`{"input":[[1,2]]}`, `{"prompt":[1]}`, `{"input":[` + half + `,` + half + `]}`} {
		s := newScreen(new(service))
		if _, err := s.Body(t.Context(), Request, "", []byte(body)); codeOf(err) != "guardrail_unsupported" {
			t.Errorf("%.30s: %v", body, err)
		}
		s.Guardrails[0].Mode = ModeObserve
		must(s.Body(t.Context(), Request, "", []byte(body)))
	}
}

// shape returns the number of members or elements of a value.
func shape(v any) any {
	switch v := v.(type) {
	case map[string]any:
		return len(v)
	case []any:
		return len(v)
	}
	return nil
}

func FuzzDocument(f *testing.F) {
	for _, file := range must(filepath.Glob("testdata/requests/*.json")) {
		f.Add(must(os.ReadFile(file)), "é\"\n", false)
	}
	f.Add([]byte(`{"type":"a.audio.delta","delta":"\ud800x","a":{"arguments":"{\"a\":1234567}","logprobs":[1]}}`), "x", true)
	f.Add([]byte("--b\r\nContent-Disposition: form-data; name=\"prompt\"\r\n\r\nx\r\n--b--"), "y", false)
	f.Fuzz(func(t *testing.T, body []byte, more string, streamed bool) {
		doc, err := readBody("multipart/form-data; boundary=b", body, place{response: streamed, streamed: streamed})
		if err != nil || !utf8.ValidString(more) {
			return
		}
		if got := doc.render(false); got != string(body) {
			t.Fatalf("without a change, %q became %q", body, got)
		}
		for _, text := range doc.appendTo(nil) {
			text.now += more
		}
		got := doc.render(true)
		var before, after any
		if json.Unmarshal(body, &before) == nil && (json.Unmarshal([]byte(got), &after) != nil || shape(before) != shape(after)) {
			t.Fatalf("%q became %q", body, got)
		}
	})
}

func FuzzSplice(f *testing.F) {
	f.Add(`caf\u00e9 \ud83d\ude00 \ud83d and a long way to the next one, é`, "cafè 😁 and a long way to the next one, ê")
	f.Fuzz(func(t *testing.T, raw, want string) {
		var was, got string
		if json.Unmarshal([]byte(`"`+raw+`"`), &was) != nil || !utf8.ValidString(want) {
			return
		}
		edits := diff(was, want)
		spliced := splice(nil, raw, edits)
		if err := json.Unmarshal([]byte(`"`+string(spliced)+`"`), &got); err != nil || got != want || unquote(`"`+raw+`"`) != was || apply(was, edits) != want {
			t.Fatalf("%q with %v is %q, want the text %q (%v)", raw, edits, spliced, want, err)
		}
	})
}
