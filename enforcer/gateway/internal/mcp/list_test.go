package mcp

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// sameResponse responds to every request with its text.
type sameResponse struct{ contentType, text string }

func (s sameResponse) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Content-Type": {s.contentType}}, Body: io.NopCloser(strings.NewReader(s.text))}, nil
}

func FuzzListerReturnsOnlyToolsThatCanBeCalled(f *testing.F) {
	f.Add(false, `{"id":1,"result":{"tools":[{"name":"a"},{"name":"b\n"},{}]}}`)
	f.Add(true, "data: {\"id\":1,\"result\":{\"tools\":[{\"name\":\"a\"}],\"nextCursor\":\"x\"}}\n\n")
	f.Add(false, `{"id":null,"error":{"code":-32601}}`)
	f.Add(true, "data:\n\n: ping\n\n")
	f.Add(false, "")
	f.Fuzz(func(t *testing.T, events bool, text string) {
		server := sameResponse{"application/json", text}
		if events {
			server.contentType = "text/event-stream"
		}
		tools, err := (&Lister{Transport: server, URL: "http://tools.test"}).Tools(t.Context())
		for _, tool := range tools {
			if err != nil || !isName(tool.Name) || len(tools) > MaxListed {
				t.Fatalf("%q among %d tools, %v", tool.Name, len(tools), err)
			}
		}
	})
}
