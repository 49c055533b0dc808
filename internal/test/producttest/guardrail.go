package producttest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// guardrail is what a policy with the option guardrail names. The oracle needs no rule for it: a refused request has no
// bill, and a blocked response has one.
var guardrail = client.Guardrail{ID: "scan", Type: "http", URL: "http://scanner/check", Scan: "both"}

// services are a gateway's providers and guardrails.
type services struct{ gateway.Fixed }

// Guardrails implements gateway.Guardrails.
func (services) Guardrails(string) []client.Guardrail { return []client.Guardrail{guardrail} }

// finding is what the guardrail's service finds in a call.
type finding struct {
	mark    string      // at the end of the prompt
	word    string      // that the provider says
	refusal client.Code // of the request
}

const findingMarks, bannedWord = "!?#~", " dog"

var findings = map[string]finding{
	"masked":    {mark: "!"},
	"blocked":   {mark: "?", refusal: client.CodeGuardrailBlocked},
	"unscanned": {mark: "#", refusal: client.CodeGuardrailUnavailable},
	"slow":      {mark: "~", refusal: client.CodeGuardrailBlocked},
	"response":  {word: bannedWord},
}

// scan is the guardrail's service.
func scan(w http.ResponseWriter, r *http.Request) {
	var in struct{ Texts []string }
	_ = json.NewDecoder(r.Body).Decode(&in) // the gateway may have crashed
	switch all := strings.Join(in.Texts, "\n"); {
	case strings.Contains(all, findings["unscanned"].mark):
		w.WriteHeader(http.StatusInternalServerError)
	case strings.Contains(all, findings["slow"].mark):
		time.Sleep(2 * time.Second)
		fallthrough
	case strings.Contains(all, findings["blocked"].mark), strings.Contains(all, bannedWord):
		fmt.Fprint(w, `{"action":"BLOCKED"}`)
	case strings.Contains(all, findings["masked"].mark):
		masked := strings.Split(strings.ReplaceAll(all, findings["masked"].mark, ""), "\n")
		fmt.Fprintf(w, `{"action":"GUARDRAIL_INTERVENED","texts":%s}`, must(json.Marshal(masked)))
	default:
		fmt.Fprint(w, `{"action":"NONE"}`)
	}
}

// judgeGuardedResponse wants a response blocked if, and only if, it has the banned word.
func (c *chat) judgeGuardedResponse(books order) {
	got, banned := c.response.Body.String(), books.word != "" && books.output > 0
	if blocked := strings.Contains(got, "has blocked this response"); blocked && !banned || banned && strings.Contains(got, bannedWord+bannedWord) {
		c.t.fail(oracle.WrongAnswer, "%s has a banned word: %v, and its client got %s", c.Name, banned, got)
	}
}

// submitGuardedBatch wants a batch kept from the provider, since it cannot be scanned.
func (t *tenant) submitGuardedBatch(s step) {
	b := &batch{t: t, step: s, prompt: t.provider.expect(&order{})}
	params := object{"model": s.args[2], "max_tokens": answerTokens, "messages": messages(b.prompt)}
	response := b.request(http.MethodPost, "", object{"requests": []object{{"custom_id": s.args[0], "params": params}}})
	if t.provider.books(b.prompt, nil).arrived != 0 || response.Code == http.StatusOK {
		t.fail(oracle.WrongAnswer, "%s has passed under a guardrail: %d %s", s.args[0], response.Code, response.Body)
	}
}
