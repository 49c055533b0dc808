package provider

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const batchLine = `{"custom_id":"%v","method":"POST","url":"/v1/embeddings","body":{"model":"m","input":"x"}}` + "\n"

func TestAMalformedBatchFileIsRefusedWithItsLine(t *testing.T) {
	var many strings.Builder
	for i := range maxBatchLines + 1 {
		fmt.Fprintf(&many, batchLine, i)
	}
	first := fmt.Sprintf(batchLine, "a") + "\r\n"
	changed := func(old, new string) string { return first + strings.Replace(fmt.Sprintf(batchLine, "b"), old, new, 1) }
	for _, c := range [][2]string{
		{many.String(), "In line 50001 of the batch: A batch may have at most 50000 requests"},
		{changed("}}", "}"), "In line 3 of the batch: This is not a JSON object"},
		{changed("POST", "GET"), "In line 3 of the batch: The field method "},
		{changed("embeddings", "responses"), "In line 3 of the batch: The field url "},
		{changed(`"b"`, "7"), "In line 3 of the batch: The field custom_id "},
		{changed(`"body"`, `"Body"`), "In line 3 of the batch: The body has"},
		{changed(`"body"`, `"body":{},"body"`), "In line 3 of the batch: The body has both"},
		{changed(`"model":"m",`, ""), "In line 3 of the batch: Missing required parameter: 'model'"},
		{changed(`"input":"x"`, "\"input\":\r"+`{"custom_id":"c"}`+"\r"), "In line 3 of the batch: The line has a carriage return"},
		{"\n", "The file has no requests"},
	} {
		if _, err := ReadBatchFile(exactly("/v1/embeddings"), []byte(c[0])); err == nil || !strings.HasPrefix(err.Error(), c[1]) {
			t.Errorf("%.200s: %v, want %s", c[0], err, c[1])
		}
	}
	if _, err := ReadMessageBatch([]byte("{\"requests\":[\n{},\n{,}]}")); err == nil || !strings.Contains(err.Error(), "in line 3") {
		t.Error(err)
	}
}

func TestABodyThatIsCutOffNamesTheRequestAtItsEnd(t *testing.T) {
	const first, second = `{ "requests" : [{"custom_id":"a\"}"},`, ` {"params":{"n":[1,"\\"]}}`
	for n := range len(second) {
		if got := LastMessage([]byte(first + second[:n])); got != "requests[1]" {
			t.Errorf("%s: %q", first+second[:n], got)
		}
	}
	if got := LastMessage([]byte(`{"other":"`)); got != "" {
		t.Error(got)
	}
}

func TestABatchOrderKeepsItsMetadataBesideTheMark(t *testing.T) {
	o, err := ReadBatchOrder([]byte(`{"id":"b","input_file_id":"f","endpoint":"/v1/responses","metadata":{"job":"7","bursar_batch":"theirs"}}`))
	if err != nil {
		t.Fatal(err)
	}
	body := o.Body("ours")
	if state, _ := ReadBatchState(body); state.Mark != "ours" || unquote(at(body, "metadata", "job")) != "7" {
		t.Errorf("%s", body)
	}
}

func TestStoredTermsBillAsTheRequestDoes(t *testing.T) {
	for _, c := range [][3]string{
		{"/v1/chat/completions", `{"model":"m","n":2,"service_tier":"priority","web_search_options":{"search_context_size":"high"},"messages":[]}`,
			`{"service_tier":"default","usage":{"prompt_tokens":5,"completion_tokens":7}}`},
		{"/v1/responses", `{"model":"m","tools":[{"type":"code_interpreter","container":"cntr_1"},{"type":"image_generation","quality":"low"}]}`,
			`{"output":[{"type":"code_interpreter_call","container_id":"cntr_1"},{"type":"image_generation_call","status":"completed"}],"usage":{"input_tokens":5,"output_tokens":7}}`},
		{"/v1/messages", `{"model":"m","inference_geo":"us","tools":[{"type":"advisor_20260301","model":"wise"}]}`,
			`{"content":[{"type":"server_tool_use","name":"advisor"}],"usage":{"input_tokens":500,"output_tokens":7}}`},
	} {
		b := batchReader{endpoint: exactly(c[0]), most: 1, places: map[string]string{}}
		if err := b.add("", fmt.Appendf(nil, `{"custom_id":"a","method":"POST","url":%q,"body":%s}`, c[0], c[1]), "body"); err != nil {
			t.Fatal(err)
		}
		var terms BatchTerms
		if text, _ := json.Marshal(b.all[0].Terms()); json.Unmarshal(text, &terms) != nil {
			t.Fatalf("%s", text)
		}
		result, sent, stored := BatchResult{Response: []byte(c[2])}, b.all[0].Request, terms.Request()
		if want, got := result.Answer(sent).Parts(sent), result.Answer(stored).Parts(stored); !reflect.DeepEqual(got, want) || got[0].Tier != "batch" {
			t.Errorf("%s:\n got %+v\nwant %+v", c[1], got, want)
		}
	}
}

func FuzzBatch(f *testing.F) {
	f.Add(fmt.Appendf(nil, batchLine, "a"))
	f.Add([]byte(`{"requests":[{"custom_id":"a","params":{"model":"m"}},{"params":{"max_tokens":1,"model":"n"},"custom_id":"b"}]}`))
	f.Add([]byte(`{"id":"b","input_file_id":"f","endpoint":"/v1/responses","metadata":{},"results_url":"x","request_counts":{"total":1}}`))
	f.Add([]byte(`{"custom_id":"a","result":{"type":"succeeded","message":{"usage":{"input_tokens":1}}}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		LastMessage(b)
		if _, err := ReadBatchFile(exactly("/v1/embeddings"), b); err != nil {
			if _, ok := errors.AsType[*BodyError](err); !ok {
				t.Errorf("%T", err)
			}
		}
		if all, err := ReadMessageBatch(b); err == nil {
			all[0].Model = "other"
			again, err := ReadMessageBatch(MessageBatchBody(b, all))
			if err != nil || len(again) != len(all) || again[0].Model != "other" {
				t.Errorf("%s: %v", MessageBatchBody(b, all), err)
			}
		}
		if o, err := ReadBatchOrder(b); err == nil && unquote(at(o.Body("x"), "metadata", batchMark)) != "x" {
			t.Errorf("%s", o.Body("x"))
		}
		if _, err := ReadBatchState(b); err == nil && !json.Valid(WithResultsURL(b, "u")) {
			t.Errorf("%s", WithResultsURL(b, "u"))
		}
		if result, err := ReadBatchResult(b); err == nil {
			result.Answer((&BatchTerms{Path: "/v1/messages", Choices: 1}).Request())
		}
	})
}
