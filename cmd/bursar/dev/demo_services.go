package dev

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
)

// The outside services of the demo company: a model server, an MCP server and a guardrail's scanner. The gateway reaches
// them over HTTP, as it would real ones. They keep nothing and cost nothing.

// The paths of the demo's services.
const (
	demoModelsPath  = "/v1"
	demoToolsPath   = "/mcp"
	demoScannerPath = "/scan"
)

const demoMaxRequest = 32 << 20 // bytes

type jsonObject = map[string]any

func demoServices() http.Handler {
	models, mux := demo.New(demo.Options{Forget: true}), http.NewServeMux()
	mux.Handle("GET "+demoModelsPath+"/models", models)
	mux.Handle("POST "+demoModelsPath+"/chat/completions", echoing(models))
	mux.HandleFunc("POST "+demoToolsPath, serveDemoTools)
	mux.HandleFunc("POST "+demoScannerPath, serveDemoScanner)
	return http.MaxBytesHandler(mux, demoMaxRequest)
}

func respondJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // the client may have left
}

// echoing repeats a short last message, so that the caller sees what a guardrail has let through. Streams and all other
// requests get the demo provider's made-up words.
func echoing(others http.Handler) http.HandlerFunc {
	const maxEcho, bytesPerToken = 200, 4
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // one that is cut short is no JSON
		var in struct {
			Stream   bool
			Messages []struct{ Content string }
		}
		plain := json.Unmarshal(body, &in) == nil && !in.Stream && len(in.Messages) > 0
		if !plain || len(in.Messages[len(in.Messages)-1].Content) > maxEcho {
			r.Body = io.NopCloser(bytes.NewReader(body))
			others.ServeHTTP(w, r)
			return
		}
		text := "You wrote: " + in.Messages[len(in.Messages)-1].Content
		read, written := len(body)/bytesPerToken, len(text)/bytesPerToken
		respondJSON(w, jsonObject{
			"id": fmt.Sprint("chatcmpl-", time.Now().UnixNano()), "object": "chat.completion", "created": time.Now().Unix(), "model": demo.Model,
			"choices": []jsonObject{{"index": 0, "finish_reason": "stop", "message": jsonObject{"role": "assistant", "content": text}}},
			"usage":   jsonObject{"prompt_tokens": read, "completion_tokens": written, "total_tokens": read + written},
		})
	}
}

// demoRevision is the one revision of MCP that the demo's server speaks.
const demoRevision = "2025-11-25"

var demoTools = []struct{ name, description string }{
	{"web_search", "Searches the web, and returns the best pages."},
	{"fetch_page", "Returns the text of one page."},
	{"delete_index", "Deletes the company's search index."},
}

// serveDemoTools is an MCP server without sessions. Its tools do nothing.
func serveDemoTools(w http.ResponseWriter, r *http.Request) {
	var in struct {
		ID     json.RawMessage
		Method string
		Params struct {
			Name      string
			Arguments struct{ Query string }
		}
	}
	if revision := r.Header.Get("Mcp-Protocol-Version"); revision > demoRevision || json.NewDecoder(r.Body).Decode(&in) != nil {
		http.Error(w, "Send a JSON-RPC message. This demo server supports MCP up to version "+demoRevision+".", http.StatusBadRequest)
		return
	}
	if in.ID == nil {
		w.WriteHeader(http.StatusAccepted)
		return
	}
	out := jsonObject{"jsonrpc": "2.0", "id": in.ID}
	switch in.Method {
	case "initialize":
		out["result"] = jsonObject{"protocolVersion": demoRevision, "capabilities": jsonObject{"tools": jsonObject{}}, "serverInfo": jsonObject{"name": "demo", "version": "1"}}
	case "ping":
		out["result"] = jsonObject{}
	case "tools/list":
		var tools []jsonObject
		for _, t := range demoTools {
			schema := jsonObject{"type": "object", "properties": jsonObject{"query": jsonObject{"type": "string"}}}
			tools = append(tools, jsonObject{"name": t.name, "description": t.description, "inputSchema": schema})
		}
		out["result"] = jsonObject{"tools": tools}
	case "tools/call":
		text := fmt.Sprintf("A made-up result of %s for: %s", in.Params.Name, in.Params.Arguments.Query)
		out["result"] = jsonObject{"content": []jsonObject{{"type": "text", "text": text}}}
	default:
		out["error"] = jsonObject{"code": -32601, "message": "Method not found"}
	}
	respondJSON(w, out)
}

var cardNumber = regexp.MustCompile(`\b\d{4}[ -]?\d{4}[ -]?\d{4}[ -]?\d{4}\b`)

// serveDemoScanner masks card numbers, in LiteLLM's generic guardrail API.
func serveDemoScanner(w http.ResponseWriter, r *http.Request) {
	var in struct{ Texts []string }
	if json.NewDecoder(r.Body).Decode(&in) != nil {
		http.Error(w, "send a JSON object with texts", http.StatusBadRequest)
		return
	}
	if !cardNumber.MatchString(strings.Join(in.Texts, "\n")) {
		respondJSON(w, jsonObject{"action": "NONE"})
		return
	}
	for i, text := range in.Texts {
		in.Texts[i] = cardNumber.ReplaceAllString(text, "[CARD]")
	}
	respondJSON(w, jsonObject{"action": "GUARDRAIL_INTERVENED", "texts": in.Texts})
}
