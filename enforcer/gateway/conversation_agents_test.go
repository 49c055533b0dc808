package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate/mock"
)

const agentTurns = 20

// converse holds one conversation. before returns the base URL of each turn.
func (a codingAgent) converse(t *testing.T, turns int, before func(turn int) string) {
	program, home, project, temp := a.installed(t), t.TempDir(), t.TempDir(), t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()
	for turn := range turns {
		args, env := a.start(before(turn), a.known)
		args = args[:len(args)-1]
		switch {
		case turn == 0:
		case a.api == mock.Responses:
			args = append(args, "resume", "--last")
		default:
			args = append(args, "--continue")
		}
		args = append(args, fmt.Sprint("Question ", turn, ". ", longPrompt[:1000]))
		out, err := agentCommand(ctx, program, args, env, home, project, temp).CombinedOutput()
		if err != nil || !strings.Contains(string(out), mock.TenantAnswer) {
			t.Fatalf("turn %d: %v\n%s", turn, err, out)
		}
	}
}

// inputCost prices bills in plain input tokens: a tenth for a hit, and a quarter more for a write.
func inputCost(bills ...mock.Bill) (tokens int64) {
	for _, b := range bills {
		tokens += b.Input - b.Cached + b.Cached/10 + b.Written/4
	}
	return tokens
}

// The turns alternate between two gateways. The first provider fails for two of them, so the provider changes at most twice.
//
//	BURSAR_AGENTS_DIR=/tmp/agents go test ./enforcer/gateway -run TwentyTurns -v
func TestCodingAgentsHoldTwentyTurnsAcrossAFailure(t *testing.T) {
	t.Parallel()
	const failsAt, recoversAt = 10, 12
	for name, c := range map[string]struct {
		agent, kind     string
		served, refused int // by the spare
		change          func(*Provider)
	}{
		// Codex keeps both providers' reasoning, and the gateway remembers that nobody reads it.
		"codex": {"codex", KindOpenAI, 2, 2, nil},
		// Claude Code removes the first provider's reasoning once, and then stays where its new reasoning is read.
		"claude-code": {"claude-code", KindAnthropic, 10, 1, nil},
		"claude-code-translated": {"claude-code", KindOpenAI, 2, 0, func(p *Provider) {
			p.Translate, p.APIs = true, []string{APIChat}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			agent, alone := codingAgents[c.agent], &mock.Tenant{Name: "main"}
			url := ports{}.serve(t, alone)
			agent.converse(t, agentTurns, func(int) string { return url })
			direct, _ := alone.Books()

			r := newTwoTenants(t, ports{}, c.kind, c.change)
			agent.converse(t, agentTurns, func(turn int) string {
				r.main.Down.Store(failsAt <= turn && turn < recoversAt)
				return r.gateways[turn%2]
			})
			bills := r.equalBills()
			atSpare, refused := r.spare.Books()
			if len(direct) != agentTurns || len(bills) != agentTurns || len(atSpare) != c.served {
				t.Fatalf("%d direct calls; %d through gateways, %d of them at the spare", len(direct), len(bills), len(atSpare))
			}
			if refused != c.refused {
				t.Errorf("the spare has refused %d requests, want %d", refused, c.refused)
			}
			bound := inputCost(direct...)
			for _, hit := range []mock.Bill{direct[failsAt], direct[recoversAt]} {
				miss := mock.Bill{Input: hit.Input}
				if hit.Written > 0 {
					miss.Written = hit.Written + hit.Cached
				}
				bound += inputCost(miss) - inputCost(hit)
			}
			t.Logf("input costs %d directly, %d through gateways, and %d with two lost caches", inputCost(direct...), inputCost(bills...), bound)
			if inputCost(bills...) > bound {
				t.Errorf("more than one cache is lost for each change: %v, and directly %v", bills, direct)
			}
		})
	}
}

func TestCodingAgentsKeepTheirReasoningAfterARefusal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind     string
		mainDown func(turn int) bool
		thoughts string // that the spare sees in each of its turns
		refused  int    // by the spare
	}{
		"codex":       {KindOpenAI, func(turn int) bool { return turn == 0 }, "[0 1 2 3 4]", 0},
		"claude-code": {KindAnthropic, func(turn int) bool { return turn > 0 }, "[0 1 2 3]", 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTwoTenants(t, ports{}, c.kind, nil)
			codingAgents[name].converse(t, 5, func(turn int) string {
				r.main.Down.Store(c.mainDown(turn))
				return r.gateways[turn%2]
			})
			r.equalBills()
			bills, refused := r.spare.Books()
			var thoughts []int
			for _, b := range bills {
				thoughts = append(thoughts, b.Thoughts)
			}
			if fmt.Sprint(thoughts) != c.thoughts || refused != c.refused {
				t.Errorf("the spare has seen %v thoughts and refused %d requests, want %s and %d", thoughts, refused, c.thoughts, c.refused)
			}
		})
	}
}

// The agents wait as long as they do by default, so this takes a quarter of an hour.
//
//	BURSAR_AGENTS_DIR=/tmp/agents go test ./enforcer/gateway -run PastABadProvider -parallel 4 -timeout 30m -v
func TestCodingAgentsGetPastABadProvider(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind    string
		curable int
	}{"codex": {KindOpenAI, 503}, "claude-code": {KindAnthropic, 429}} {
		for fault, firstHangs := range map[string]bool{"the first hangs": true, "the second has no credit": false} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				t.Parallel()
				codingAgents[name].installed(t)
				var atFirst atomic.Int64
				sound := &mock.Tenant{Name: "sound"}
				url := ports{}.serve(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
					id, path, _ := strings.Cut(q.URL.Path[1:], "/")
					q.URL.Path = "/" + path
					switch {
					case id == "main" && atFirst.Add(1) == 1 && !firstHangs:
						w.WriteHeader(c.curable)
					case id == "main" && firstHangs:
						io.Copy(io.Discard, q.Body)
						hangs(w, q, "")
					case id == "spare" && !firstHangs:
						failsWith(400, "Your credit balance is too low.")(w, q, "")
					default:
						sound.ServeHTTP(w, q)
					}
				}))
				r := newTwoTenants(t, ports{}, c.kind, func(p *Provider) {
					p.BaseURL = url + "/" + p.ID + map[string]string{KindOpenAI: "/v1"}[c.kind]
				})
				codingAgents[name].converse(t, 1, func(int) string { return r.url })
				if want := map[bool]int64{true: 1, false: 2}[firstHangs]; atFirst.Load() != want {
					t.Errorf("the first provider has had %d requests, want %d", atFirst.Load(), want)
				}
			})
		}
	}
}
