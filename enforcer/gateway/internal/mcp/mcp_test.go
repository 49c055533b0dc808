package mcp

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/jsonscan"
	"github.com/bursar-dev/bursar/internal/modelname"
)

const callOfSearch = `{"jsonrpc":"2.0","id":7,"method":"tools/call","params":{"name":"search","arguments":{"q":"a"}}}`

var requests = []struct {
	body       string
	header     http.Header
	permission string
	code       int
}{
	{body: callOfSearch, permission: "s/search"},
	{body: callOfSearch, header: http.Header{headerMethod: {"tools/call"}, HeaderName: {"=?base64?c2VhcmNo?="}}, permission: "s/search"},
	{body: ` {"id":"a", "\u006dethod" : "tools\/call", "params":{"arguments":{"name":"x","Name":"}\\"},"name":"s\u0065arch"}} `, permission: "s/search"},
	{body: `{"id":1,"method":"initialize"}`, permission: "s/"},
	{body: `{"method":"notifications/cancelled"}`, permission: "s/"},
	{body: `{"id":1,"result":{}}`, permission: "s/"},
	{body: `{"id":1,"method":"tasks/get"}`, permission: "s/"},
	{body: `{"id":1,"method":"resources/read","params":{"uri":"file:///a"}}`, header: http.Header{HeaderName: {"file:///a"}}, permission: "s/method:resources/read"},
	{body: `{"id":1,"method":"search"}`, permission: "s/method:search"},
	{body: `{"id":1,"method":"notifications/run"}`, permission: "s/method:notifications/run"},

	{body: callOfSearch, header: http.Header{headerMethod: {"tools/list"}}, code: codeHeaderMismatch},
	{body: callOfSearch, header: http.Header{HeaderName: {"delete"}}, code: codeHeaderMismatch},
	{body: callOfSearch, header: http.Header{HeaderName: {"search", "delete"}}, code: codeHeaderMismatch},
	{body: `{"id":1,"result":{}}`, header: http.Header{headerMethod: {"tools/call"}}, code: codeHeaderMismatch},
	{body: "[" + callOfSearch + "]", code: codeInvalidRequest},
	{body: callOfSearch + callOfSearch, code: codeParse},
	{body: "", code: codeParse},
	{body: "{\"method\":\"a\xff\"}", code: codeParse},
	{body: `{"id":1,"method":"ping","method":"tools/call"}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"ping","Method":"tools/call"}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call","params":{"name":"a","n\u0061me":"b"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call","params":{"name":"a"},"param\u017f":{"name":"b"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call","params":{"name":"a","NAME":"b"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call","params":{"name":"a","arguments":[{"q":1,"q":2}]}}`, code: codeInvalidRequest},
	{body: `{"method":"tools/call","params":{"name":"a"}}`, code: codeInvalidRequest},
	{body: `{"id":null,"method":"tools/call","params":{"name":"a"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"Tools/Call","params":{"name":"a"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call ","params":{"name":"a"}}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"ping","result":{}}`, code: codeInvalidRequest},
	{body: `{}`, code: codeInvalidRequest},
	{body: `{"id":1,"method":"tools/call","params":["delete"]}`, code: CodeInvalidParams},
	{body: `{"id":1,"method":"tools/call","params":{"name":"delete "}}`, code: CodeInvalidParams},
	{body: `{"id":1,"method":"tools/call","params":{"name":"delete\u0000"}}`, code: CodeInvalidParams},
}

func TestAMessageIsJudgedByWhatEveryParserReadsOrIsRefused(t *testing.T) {
	for _, c := range requests {
		r, err := Read([]byte(c.body), c.header)
		if err != nil && (err.Code != c.code || err.Status != http.StatusBadRequest) || err == nil && r.Permission("s") != c.permission {
			t.Errorf("%s %v: %s, %+v; want %q or the code %d", c.body, c.header, r.Permission("s"), err, c.permission, c.code)
		}
	}
}

func TestTheNamesOfAMessageAreBounded(t *testing.T) {
	members := map[int]int{}
	for i := range maxOpenNames {
		members[i] = 0
	}
	body, _ := json.Marshal(map[string]any{"id": 1, "method": "ping", "params": members})
	if _, err := Read(body, nil); err == nil || !strings.Contains(err.Message, "65536 fields") {
		t.Error(err)
	}
}

// What Read accepts, encoding/json reads alike, even into a struct, where it ignores case.
func FuzzRead(f *testing.F) {
	for _, c := range requests {
		f.Add([]byte(c.body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r, bad := Read(body, nil)
		if bad != nil {
			if !json.Valid(r.Failure(bad)) {
				t.Fatalf("the error is %s", r.Failure(bad))
			}
			return
		}
		var loose struct {
			Method string
			Params struct{ Name string }
		}
		_ = json.Unmarshal(body, &loose) // params may have any form
		if loose.Method != r.Method || (r.Method == methodCall) != (r.Tool != "") || r.Tool != "" && loose.Params.Name != r.Tool {
			t.Fatalf("read as %+v, and by a server as %+v", r, loose)
		}
		if reply, err := r.ReplyIn(r.ToolFailure("no")); r.ID != nil && (reply != ToolError || err != nil) {
			t.Fatalf("its refusal is %v, %v", reply, err)
		}
	})
}

var replies = map[string]Reply{
	`{"id":7,"result":{"content":[{"isError":true}],"isError":false}}`: Result,
	`{"result":{"task":{"taskId":"1"}},"id":7.0}`:                      Result,
	`{"id":7,"result":{},"error":null}`:                                Result,
	`{"id":7,"result":{"isError":true}}`:                               ToolError,
	`{"id":7,"result":{"resultType":"input_required"}}`:                InputRequired,
	`{"id":7,"error":{"code":-32602}}`:                                 ProtocolError,
	`{"id":null,"error":{"code":-32700}}`:                              ProtocolError,
	`{"id":8,"error":{"code":-32602}}`:                                 Unrelated,
	`{"id":"7","result":{}}`:                                           Result,
	`{"method":"notifications/progress"}`:                              Unrelated,
	`{"id":7,"method":"elicitation/create"}`:                           Question,
}

func TestOnlyTheResponseWithItsIDEndsACall(t *testing.T) {
	r := Request{ID: []byte("7")}
	for message, want := range replies {
		if got, err := r.ReplyIn([]byte(message)); got != want || err != nil {
			t.Errorf("%s: %d, %v; want %d", message, got, err, want)
		}
	}
	for _, message := range []string{``, `ok`, `[{"id":7,"result":{}}]`, `{"id":7}`, `{"error":"down"}`, `{"id":7,"result":{}`} {
		if _, err := r.ReplyIn([]byte(message)); err != ErrMalformed {
			t.Errorf("%s: %v", message, err)
		}
	}
}

const listOfTools = `{"id":1, "result":{"tools":[ {"name":"delete_all"}, {"annotations":{"readOnlyHint":false,"name":"x"}, "name":"search"},{"name":"Search"},{},7,{"name":"fetch"}], "nextCursor":"n","cacheScope":"public"}}`

func TestAListLosesOnlyTheToolsThatAPolicyRefuses(t *testing.T) {
	for want, lists := range map[string][]client.ToolLists{
		`[{"annotations":{"readOnlyHint":false,"name":"x"}, "name":"search"}]`: {{Allow: []string{"s/search", "other/*"}}},
		`[{"name":"fetch"}]`: {{Allow: []string{"s/*"}}, {Block: []string{"*/DELETE_*", "s/search"}}},
		`[]`:                 {{Allow: []string{"s/search"}}, {Allow: []string{"s/fetch"}}},
	} {
		want = `{"id":1, "result":{"tools":` + want + `, "nextCursor":"n","cacheScope":"private"}}`
		if got := FilterTools([]byte(listOfTools), "s", lists); string(got) != want {
			t.Errorf("%v:\n got %s\nwant %s", lists, got, want)
		}
	}
	if got := FilterTools([]byte(listOfTools), "s", nil); string(got) != strings.Replace(listOfTools, "public", "private", 1) {
		t.Errorf("without a policy: %s", got)
	}
}

func FuzzReply(f *testing.F) {
	f.Add([]byte(listOfTools))
	for message := range replies {
		f.Add([]byte(message))
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		if _, err := (&Request{ID: []byte("7")}).ReplyIn(message); err != nil {
			return
		}
		var filtered, result, tool map[string]json.RawMessage
		if err := json.Unmarshal(FilterTools(message, "s", []client.ToolLists{{Allow: []string{"s/search"}}}), &filtered); err != nil {
			t.Fatal(err)
		}
		var tools []json.RawMessage
		_ = json.Unmarshal(filtered["result"], &result) // it may have any form
		_ = json.Unmarshal(result["tools"], &tools)
		for _, raw := range tools {
			if json.Unmarshal(raw, &tool) != nil || jsonscan.Text(tool["name"]) != "search" {
				t.Fatalf("the list has %s", raw)
			}
		}
	})
}

func FuzzPatternsMatchAsOnNodes(f *testing.F) {
	for _, pair := range [][2]string{{"*/delete_*", "a/Delete_x"}, {"a*a", "a"}, {"a*b*b", "abb"}, {"**", ""}, {"a", "ab"}} {
		f.Add(pair[0], pair[1])
	}
	f.Fuzz(func(t *testing.T, pattern, name string) {
		if got := matches(pattern, name); got != modelname.MatchCase(pattern, name) {
			t.Fatalf("%q, %q: %v", pattern, name, got)
		}
	})
}

func TestTheClosestPriceCounts(t *testing.T) {
	prices := map[string]int64{"search": 5, "search*": 7, "s*": 3, "*h": 4, "*": 0}
	for tool, want := range map[string]int64{"search": 5, "SEARCH": 5, "search_deep": 7, "send": 3, "swish": 4, "other": 0, "s*": 3} {
		if got := Price(prices, tool); got == nil || *got != want {
			t.Errorf("%s costs %v, want %d", tool, got, want)
		}
	}
	if got := Price(map[string]int64{"search": 5}, "fetch"); got != nil {
		t.Errorf("a tool that is not listed costs %d", *got)
	}
}

func TestASessionBelongsToOneKeyAtOneServer(t *testing.T) {
	own := Sessions{Secret: []byte("secret"), Account: "acme", Key: "key_1"}
	bound := own.Bind("a.b")
	if id, ok := own.Open(bound); id != "a.b" || !ok {
		t.Errorf("its key gets %q, %v", id, ok)
	}
	for _, other := range []Sessions{
		{Secret: []byte("other"), Account: "acme", Key: "key_1"},
		{Secret: own.Secret, Account: "globex", Key: "key_1"},
		{Secret: own.Secret, Account: "acme", Key: "key_2"},
		own.Tasks().ids,
	} {
		if _, ok := other.Open(bound); ok {
			t.Errorf("%s opens it", other)
		}
	}
	for _, forged := range []string{"a.b", "b", bound + "c"} {
		if _, ok := own.Open(forged); ok {
			t.Errorf("%q opens", forged)
		}
	}
}

func readEvents(from io.Reader, limit int) (messages []string, all []byte, err error) {
	for events := (Events{From: from, Limit: limit}); ; {
		e, err := events.Next()
		if err != nil {
			return messages, all, err
		}
		if all = e.AppendTo(all); e.IsMessage() {
			messages = append(messages, string(e.Data))
		}
	}
}

const stream = "\ufeffid: 1\r\ndata:\r\n\r\n: ping\nevent: message\ndata: {\ndata:}\n\nevent: ping\rdata: 12:00\r\rdata:a\n\ndata: cut"

func TestEventsAreReadAsBrowsersReadThem(t *testing.T) {
	messages, all, err := readEvents(strings.NewReader(stream), 100)
	if want := "id: 1\ndata: \n\n: ping\n\nevent: message\ndata: {\ndata: }\n\nevent: ping\ndata: 12:00\n\ndata: a\n\n"; string(all) != want || err != io.EOF {
		t.Errorf("%q, %v; want %q", all, err, want)
	}
	if !slices.Equal(messages, []string{"{\n}", "a"}) {
		t.Errorf("the messages are %q", messages)
	}
	for _, large := range []string{strings.Repeat("x", 5000), strings.Repeat("data: x\n", 1000)} {
		if _, _, err := readEvents(strings.NewReader(large), 3000); !errors.Is(err, bodies.ErrTooLarge) {
			t.Errorf("%.20q…: %v", large, err)
		}
	}
}

// A stream reads the same in any pieces, and a client reads the same messages in what is passed on.
func FuzzEvents(f *testing.F) {
	f.Add([]byte(stream))
	f.Add([]byte("data: " + strings.Repeat("x", 3*firstBuffer) + "\n\ndata: b\n\n"))
	f.Fuzz(func(t *testing.T, in []byte) {
		const limit = 1 << 20
		messages, all, _ := readEvents(bytes.NewReader(in), limit)
		_, inPieces, _ := readEvents(iotest.OneByteReader(bytes.NewReader(in)), limit)
		again, _, _ := readEvents(bytes.NewReader(all), limit)
		if !bytes.Equal(all, inPieces) || !reflect.DeepEqual(messages, again) {
			t.Fatalf("%q; in pieces %q; its messages %q, and then %q", all, inPieces, messages, again)
		}
	})
}
