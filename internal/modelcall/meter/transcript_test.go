package meter

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A transcript is one chat with a prompt of 1,000 tokens:
//
//	call [stream] [limit=N] [reasoning] [mode=M] [on_hangup=H] [usual=N] [budget=N]
//
// usual is the output of the account's earlier calls, and budget the output tokens that the budgets have left.
// Each further line is what happens next:
//
//	text N DURATION      the stream shows N tokens of text in that time
//	thinking N DURATION  the same, of reasoning
//	silence DURATION     nothing comes
//	usage N              the provider reports N output tokens, and finishes
//	interim N            it reports them, and goes on
//	end ENDING           the call ends so; crash is the end of the gateway's process
//
// Run go test -rewrite to record the results.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			p := admit(t, d)
			for line := range strings.Lines(d.Input) {
				if p.ended {
					break
				}
				p.step(strings.Fields(line))
			}
			return p.out.String()
		})
	})
}

var (
	modeNames   = map[string]Mode{"": Probable, "full-holds": WorstCase, "strict": Strict}
	hangupNames = map[string]Hangup{"": Cancels, "drain": Drains, "finish": Finishes}
	endingNames = map[string]Ending{
		"completed": Completed, "client-left": ClientLeft, "no-decision": NoDecision, "provider-failed": ProviderFailed, "gateway-stopping": GatewayStopping,
		"connection-lost": ConnectionLost, "unanswered": Unanswered, "too-large": TooLarge, "prompt-refused": PromptRefused,
	}
)

// player takes the place of client.Governed and of a cluster.
type player struct {
	*testing.T
	call   Call
	stream *provider.Stream
	budget int64
	now    time.Duration
	ended  bool
	out    strings.Builder
}

func admit(t *testing.T, d *datadriven.TestData) *player {
	var limit, usual int64
	var mode, hangup string
	p := &player{T: t, budget: 1 << 40}
	for name, value := range map[string]any{"limit": &limit, "usual": &usual, "budget": &p.budget, "mode": &mode, "on_hangup": &hangup} {
		d.MaybeScanArgs(t, name, value)
	}
	r := &provider.Request{Endpoint: provider.Find("/v1/chat/completions"), Model: "m", Input: 1000, Choices: 1, Stream: d.HasArg("stream"), Limit: limit}
	if d.HasArg("reasoning") {
		r.Reasoning = provider.ReasoningOn
	}
	p.call = Call{Request: r, Mode: modeNames[mode], Hangup: hangupNames[hangup], History: new(History), Model: r.Model, Budgeted: true}
	for i := 0; usual > 0 && i < knownCalls; i++ {
		p.call.History.learn(p.call.key(r.Model), usageSample{output: usual})
	}
	p.call.Recall()
	p.call.Reserved, p.stream = p.call.Wanted(), provider.NewStream(r)
	p.say("reserves %s", words(p.call.Reserved.Usage()))
	p.call.Start(nil, p.clock())
	return p
}

func (p *player) clock() time.Time { return time.Unix(0, 0).Add(p.now) }

func (p *player) say(format string, a ...any) {
	fmt.Fprintf(&p.out, "%-6v %s\n", p.now, fmt.Sprintf(format, a...))
}

func (p *player) step(args []string) {
	number := func() int64 {
		n, err := strconv.ParseInt(args[1], 10, 64)
		if err != nil {
			p.Fatal(err)
		}
		return n
	}
	duration := func() time.Duration {
		d, err := time.ParseDuration(args[len(args)-1])
		if err != nil {
			p.Fatal(err)
		}
		return d
	}
	const usage = `{"choices":[{"delta":{},"finish_reason":%s}],"usage":{"prompt_tokens":1000,"completion_tokens":%d}}`
	switch args[0] {
	case "text", "thinking":
		field := map[string]string{"text": "content", "thinking": "reasoning_content"}[args[0]]
		for began, i := p.now, int64(1); i <= number() && !p.ended; i++ {
			p.now = began + (duration() * time.Duration(i) / time.Duration(number())).Round(time.Millisecond)
			p.event(`{"choices":[{"delta":{"` + field + `":" the"}}]}`)
		}
	case "silence":
		for until := p.now + duration(); p.now < until && !p.ended; {
			if p.now += TickEvery; p.call.NeedsTicks(&p.stream.Answer) {
				p.call.Waited(&p.stream.Answer)
				p.observe()
			}
		}
	case "usage":
		p.event(fmt.Sprintf(usage, `"stop"`, number()))
	case "interim":
		p.event(fmt.Sprintf(usage, "null", number()))
	case "end":
		if args[1] == "crash" {
			p.say("is charged %s", words(p.call.IfCrashed(&p.stream.Answer)))
			return
		}
		ending, known := endingNames[args[1]]
		if !known {
			p.Fatalf("no ending %s", args[1])
		}
		p.end(ending)
	default:
		p.Fatalf("no step %s", args[0])
	}
}

func (p *player) event(data string) {
	if p.stream.Pass([]byte("data: " + data + "\n\n")); !p.call.Begun() && p.call.Request.Stream {
		p.call.Begin(p.clock())
	}
	p.observe()
}

func (p *player) observe() {
	a := &p.stream.Answer
	p.call.Observe(a, p.clock())
	for !a.Final {
		switch g := p.call.Needs(a, false); {
		case g.Kind == Nothing:
			return
		case p.call.Reserved.output+g.Add["output_tokens"] <= p.budget:
			p.call.Granted(g, nil)
			p.say("grows to %s", words(p.call.Reserved.Usage()))
		case g.Optional:
			p.call.Refused(g)
		case g.Urgent && p.call.WithoutGrowth() == Cut:
			p.say("is cut at the budget's limit")
			p.end(BudgetRefused)
			return
		default:
			return
		}
	}
}

func (p *player) end(ending Ending) {
	a := &p.stream.Answer
	a.Ended, p.ended = ending == Completed, true
	p.call.Stop(a, ending, p.clock())
	if p.call.Guess.Reported(a) {
		p.say("is charged %s, as reported", words(a.Usage.Amounts()))
		return
	}
	charge := p.call.Charge(a)
	p.say("is charged %s", words(charge.Tokens.Amounts()))
}

// words writes tokens as "1100 input, 256 output".
func words(u Usage) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(u)) {
		if kind, ok := strings.CutSuffix(name, "_tokens"); ok && (u[name] > 0 || kind == "output") {
			all = append(all, fmt.Sprint(u[name], " ", kind))
		}
	}
	return strings.Join(all, ", ")
}
