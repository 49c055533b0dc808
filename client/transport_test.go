package client_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// Give an AI company's SDK an http.Client with a Transport, and every call that it makes is governed.
func ExampleTransport() {
	bursar := node() // it has room for one call
	defer bursar.Close()
	company := httptest.NewServer(demo.New(demo.Options{}))
	defer company.Close()
	ctx := context.Background()
	c, err := client.New(client.Options{Endpoints: []string{bursar.URL}, Token: "bt_…"})
	if err != nil {
		panic(err)
	}
	defer c.Close()

	t := &client.Transport{Client: c, Call: client.CheckRequest{Account: "acme", Entities: []string{"alice"}}}
	defer t.Close(ctx) // records what is still on its way
	ai := &http.Client{Transport: t}
	// With the companies' own SDKs: openai.NewClient(option.WithHTTPClient(ai)), anthropic.NewClient(option.WithHTTPClient(ai)).

	for range 2 {
		resp, err := ai.Post(company.URL+"/v1/chat/completions", "application/json", strings.NewReader(`{"model":"demo","messages":[{"role":"user","content":"Hello"}]}`))
		if err != nil {
			panic(err)
		}
		if resp.StatusCode == http.StatusOK {
			fmt.Println("answered, and on its way into the ledger")
		} else {
			fmt.Println(resp.StatusCode, resp.Header.Get("Bursar-Code")) // the SDK's own error for it has the reason in words
		}
		resp.Body.Close()
	}
	// Output:
	// answered, and on its way into the ledger
	// 429 budget_exhausted
}
