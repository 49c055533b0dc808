package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// get reads from a gateway until the response has that status, and has or lacks a text.
func (g *twoGateways) get(key, url string, status int, text string, has bool) (answer []byte) {
	g.T.Helper()
	e2e.Eventually(g.T, e2e.ReadyWithin, func() error {
		q, _ := http.NewRequest(http.MethodGet, "http://"+url, nil)
		q.Header.Set("Authorization", "Bearer "+g.keys[key])
		a, err := g.HTTP.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()
		if answer, err = io.ReadAll(a.Body); a.StatusCode != status || strings.Contains(string(answer), text) != has {
			return fmt.Errorf("%s of %s: %d %s, want %d, with %q: %v", url, key, a.StatusCode, answer, status, text, has)
		}
		return err
	})
	return answer
}

func textOf(object []byte, name string) string {
	var members map[string]any
	_ = json.Unmarshal(object, &members) // what is no object has no text
	text, _ := members[name].(string)
	return text
}

func TestAProjectsObjectsAreKeptFromItsNeighbours(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startBatchGateways(t)
	own := httptest.NewServer(demo.New(demo.Options{}))
	t.Cleanup(own.Close)
	g.MustBursar(0, "provider", "set", "own", "--account", "acme", "--kind", "openai", "--base-url", own.URL+"/v1", "--models", "m")
	g.MustBursar(0, "entity-type", "set", "project")
	for name, project := range map[string]string{"maker": "chatbot", "colleague": "chatbot", "neighbour": "search"} {
		g.MustBursar(0, "entity", "set", "acme", project, "project")
		var key client.Key
		if err := g.Insist(http.MethodPost, "http://"+g.Nodes[0].Admin+"/v1/accounts/acme/keys", client.Key{Name: name, Entity: project}, &key); err != nil {
			t.Fatal(err)
		}
		g.keys[name] = key.Secret
	}
	made := func(path, body string) string {
		_, answer := g.post("maker", g.addr+path, body, http.StatusOK)
		return textOf(answer, "id")
	}
	response := made("/v1/responses", `{"model":"m","input":"x"}`)
	file := made("/v1/files", "--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n"+
		`{"custom_id":"a","method":"POST","url":"/v1/chat/completions","body":{"model":"small","max_tokens":9,"messages":[]}}`+"\r\n--B--\r\n")
	order := `{"input_file_id":"` + file + `","endpoint":"/v1/chat/completions","completion_window":"24h"}`
	batch := made("/v1/batches", order)
	g.mock.End()
	g.MustBursar(0, "policy", "set", "acme", "readers", "--no-confine-objects")
	g.MustBursar(0, "policy", "bind", "acme", "readers", "search")
	output := textOf(g.get("neighbour", g.inside+"/v1/batches/"+batch, http.StatusOK, "completed", true), "output_file_id")

	g.MustBursar(0, "policy", "delete", "acme", "readers", "--yes")
	for key, status := range map[string]int{"colleague": http.StatusOK, "neighbour": http.StatusNotFound} {
		for _, path := range []string{"/v1/batches/" + batch, "/v1/files/" + output + "/content"} {
			g.get(key, g.inside+path, status, "", true)
		}
		g.get(key, g.addr+"/v1/batches", http.StatusOK, batch, status == http.StatusOK)
		g.post(key, g.addr+"/v1/responses", `{"model":"m","input":"x","previous_response_id":"`+response+`"}`, status)
		g.post(key, g.addr+"/v1/batches", order, status)
	}
	// The account's own provider takes any id that is not hidden.
	g.post("neighbour", g.addr+"/v1/responses", `{"model":"m","input":[{"role":"user","content":[{"type":"input_file","file_id":"`+file+`"}]}]}`, http.StatusNotFound)
}
