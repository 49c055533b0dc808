package producttest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/kernelboot"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// ending is one way in which calls end. Its row in the reference says what they may be charged.
type ending struct {
	name     string
	row      string // how the row begins
	provider conduct
	onHangup string
	stalls   string        // the gateway waits at requests to a node with this in their path
	after    time.Duration // when then happens
	then     func(*endingRun)
	mark     string
}

const (
	rowReported = "The provider reports its usage"
	rowCrash    = "The gateway reaches `--drain-timeout`, or crashes"
	rowUnsent   = "The gateway crashes before it sends"
	rowUnknown  = "The gateway crashes before the response"
	rowSilent   = "The client disconnects after 30 s"
	rowFails    = "The provider fails or closes"
)

var endings = []ending{
	{name: "finished", row: rowReported},
	{name: "without usage", row: "The response completes without usage", provider: omitsUsage},
	{name: "stopped", row: "The client disconnects from a stream", provider: goesOn, after: 3 * time.Second, then: (*endingRun).hangUp},
	{name: "stopped and drained", row: rowReported, onHangup: gateway.OnHangupDrain, after: time.Second, then: (*endingRun).hangUp},
	{name: "empty", row: rowFails, provider: sendsNothing},
	{name: "refused", row: rowFails, provider: refuses},
	{name: "broken", row: "The provider breaks a stream off", provider: breaksOff},
	{name: "silent", row: rowSilent, provider: hangs, after: 31 * time.Second, then: (*endingRun).hangUp, mark: "response.silent"},
	{name: "silent after its headers", row: rowSilent, provider: hangsInStream, after: 50 * time.Second, then: (*endingRun).hangUp, mark: "response.silent"},
	{name: "cut by a restart", row: rowCrash, provider: goesOn, after: 3 * time.Second, then: func(r *endingRun) { r.gateway.Interrupt() }},
	{name: "crashed in its check", row: rowUnsent, stalls: "/check", after: 900 * time.Millisecond, then: crashes(0, keepJournal)},
	{name: "crashed in its check, for long", row: rowUnsent, stalls: "/check", after: 900 * time.Millisecond, then: crashes(70*time.Second, keepJournal)},
	{name: "crashed in its release", row: rowUnsent, provider: refuses, stalls: "/release", after: 900 * time.Millisecond, then: crashes(0, keepJournal)},
	{name: "crashed while connecting", row: rowUnknown, provider: isUnreachable, after: time.Second, then: crashes(0, keepJournal)},
	{name: "crashed before the response", row: rowUnknown, provider: hangs, after: time.Second, then: crashes(0, keepJournal)},
	{name: "crashed in its stream", row: rowCrash, provider: goesOn, after: 9 * time.Second, then: crashes(0, keepJournal)},
	{name: "crashed in its stream, for long", row: rowCrash, provider: goesOn, after: 2 * time.Second, then: crashes(70*time.Second, keepJournal)},
	{name: "crashed in its report", row: rowReported, stalls: "/ingest", after: 6 * time.Second, then: crashes(0, keepJournal)},
	{name: "lost its disk", row: rowUnknown, provider: goesOn, after: 2 * time.Second, then: crashes(0, func(string) string { return "" })},
	{name: "lost its power", row: rowUnknown, provider: goesOn, after: 2 * time.Second, then: crashes(0, afterPowerLoss)},
}

func keepJournal(text string) string { return text }

// afterPowerLoss returns a journal of which only each call's first line has reached the disk, from another run of the kernel.
func afterPowerLoss(text string) string {
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool { return !strings.Contains(line, "unsent") })
	return strings.ReplaceAll(strings.Join(lines, ""), strconv.Quote(kernelboot.ID()), `"an earlier run"`)
}

// endingCall is one call with its own key.
type endingCall struct {
	billedStream
	mode, metric string
	key          client.Key
	response     *httptest.ResponseRecorder
}

// endingRun has the calls of one ending, with an account and a gateway of their own.
type endingRun struct {
	ending
	t       *testing.T
	account *tenant
	calls   []*endingCall
	cancel  context.CancelFunc

	gateway *gateway.Gateway
	sinks   gateway.Sinks // may be nil
	dir     string
	isDead  *atomic.Bool
	closers []func()
}

func (r *endingRun) hangUp() { r.cancel() }

func crashes(down time.Duration, journal func(string) string) func(*endingRun) {
	return func(r *endingRun) {
		r.isDead.Store(true)
		left := journal(string(must(os.ReadFile(filepath.Join(r.dir, "calls")))))
		r.cancel()
		time.Sleep(down)
		r.start(left, "")
	}
}

var callNumber = regexp.MustCompile(`"call (\d+)`)

func (r *endingRun) start(journal, stalls string) {
	isDead := new(atomic.Bool)
	r.isDead, r.dir = isDead, r.t.TempDir()
	must(0, os.WriteFile(filepath.Join(r.dir, "calls"), []byte(journal), 0o600))
	nodes := newClientThatWaits(gateway.ClusterWait(gateway.FailOpen{}), func(request *http.Request) (*http.Response, error) {
		if isDead.Load() {
			return nil, errCrashed
		}
		node := r.account.nodes[adminNode].Load()
		reserves := request.Header.Get(client.HeaderCheck) != ""
		switch {
		case stalls == "/check" && reserves:
			_, _ = node.RoundTrip(request) // its response never arrives
		case stalls == "" || stalls == "/check" || !strings.Contains(request.URL.Path, stalls):
			return node.RoundTrip(request)
		}
		<-request.Context().Done()
		return nil, request.Context().Err()
	}, adminNode)
	var providers gateway.Fixed
	for kind, path := range map[string]string{gateway.KindOpenAI: "/v1", gateway.KindAnthropic: "", gateway.KindGemini: ""} {
		providers = append(providers, gateway.Provider{ID: kind, Kind: kind, BaseURL: "http://" + r.account.name + path, Credential: providerKey, OnHangup: cmp.Or(r.onHangup, "cancel")})
	}
	slices.SortFunc(providers, func(a, b gateway.Provider) int { return strings.Compare(b.ID, a.ID) })
	out := &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		if r.provider == isUnreachable {
			time.Sleep(5 * time.Second)
			return nil, errCrashed
		}
		return r.account.network.Host("gateway").Dial(ctx, addr)
	}}
	g := must(gateway.New(gateway.Options{Client: nodes, Dir: r.dir, Transport: out, Providers: providers, Sinks: r.sinks, Logger: r.account.logger()}))
	r.gateway = g
	r.closers = append(r.closers, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		_ = g.Close(ctx) // the ledger has been judged
		nodes.Close()
	})
}

func (r *endingRun) prepare(random *rand.Rand) {
	a := r.account
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		number := callNumber.FindSubmatch(must(io.ReadAll(request.Body)))[1]
		r.calls[must(strconv.Atoi(string(number)))].serve(w, request, r.provider)
	})}
	go server.Serve(must(a.network.Host(a.name).Listen(a.name + ":80")))
	a.closers = append(a.closers, func() { server.Close() })
	policies := map[string]object{"default": {}, "full": {"holds": "full"}, "strict": {"strict": true}}
	for _, mode := range []string{"default", "full", "strict"} {
		a.insist(http.MethodPut, a.path("/policies/"+mode), policies[mode], nil)
		for _, metric := range []string{"usd", "credits"} {
			var key client.Key
			budgets := []object{{"capability": metric, "limit": int64(1e12), "cadence": "never"}}
			a.insist(http.MethodPost, a.path("/keys"), object{"name": mode + metric, "entity": "kim", "policies": []string{mode}, "budgets": budgets}, &key)
			for _, api := range streamAPIs {
				c := &endingCall{mode: mode, metric: metric, key: key, response: httptest.NewRecorder()}
				c.api = api
				c.input = 100 + random.Int64N(300)
				c.words = 80 + random.Int64N(120)
				c.limit = 8_000 + random.Int64N(56_000)
				r.calls = append(r.calls, c)
			}
		}
	}
}

func (r *endingRun) play() {
	r.start("", r.stalls)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	r.cancel = cancel
	g := r.gateway
	var running sync.WaitGroup
	for i, c := range r.calls {
		prompt := fmt.Sprint("call ", i, strings.Repeat(" the", int(c.input)-6)) // its role and number have tokens, too
		body := strings.NewReplacer("PROMPT", prompt, "LIMIT", fmt.Sprint(c.limit)).Replace(c.api.request)
		request := httptest.NewRequestWithContext(ctx, http.MethodPost, c.api.path, strings.NewReader(body))
		request.Header.Set("Authorization", "Bearer "+c.key.Secret)
		request.Header.Set("Bursar-Subjects", fmt.Sprint("session=", i))
		request.Header.Set("Bursar-Metadata", "bursar.estimate=output_tokens=0")
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil && cause != http.ErrAbortHandler {
					panic(cause)
				}
			}()
			g.ServeHTTP(c.response, request)
		})
	}
	if r.then != nil {
		time.Sleep(r.after + 17*time.Millisecond) // between two pieces
		r.then(r)
	}
	running.Wait()
}

// costRange has the least and the most nano-dollars.
type costRange struct{ least, most int64 }

func costOfLarge(input, output int64) int64 {
	return input*oracle.Prices["large"].Input + output*oracle.Prices["large"].Output
}

// bounds returns what the reference's words permit a customer to pay, and the ledger to have in dollars.
func (c *endingCall) bounds(t *testing.T, words string, crashed bool) (paid, usd costRange) {
	leastInput, mostInput := c.input*9/10, c.input*12/10
	switch {
	case strings.HasPrefix(words, "Nothing"), strings.HasPrefix(words, "That usage"):
		bill := costOfLarge(c.billedInput.Load(), c.billedOutput.Load())
		return costRange{bill, bill}, costRange{bill, bill}
	case strings.HasPrefix(words, "Observed usage"):
		delivered := int64(strings.Count(c.response.Body.String(), strings.Repeat(" the", chunkTokens))) * chunkTokens
		if crashed {
			delivered -= chunkTokens * int64(time.Second/chunkTime)
		}
		paid = costRange{costOfLarge(leastInput, delivered), costOfLarge(mostInput, c.billedOutput.Load())}
	case strings.HasPrefix(words, "The median output"), strings.HasPrefix(words, "Its reservation"):
		paid = costRange{costOfLarge(leastInput, usualTokens), costOfLarge(mostInput, usualTokens)}
	default:
		t.Fatalf("the reference says %q, which has no bounds here", words)
	}
	reservation := costRange{costOfLarge(leastInput, c.limit), costOfLarge(mostInput+templateTokens, c.limit)}
	switch c.mode {
	case "strict":
		return paid, reservation
	case "full":
		return paid, costRange{paid.least, reservation.most}
	}
	return paid, paid
}

// charged returns the sum of each call's lines, by its number, and their marks.
func (r *endingRun) charged() (sums map[string]client.Usage, marks map[string][]string) {
	sums, marks = map[string]client.Usage{}, map[string][]string{}
	for _, line := range list[client.LedgerLine](r.account, "/ledger") {
		call := line.Subjects["session"]
		sums[call] = client.Usage{"usd": sums[call]["usd"] + line.Usage["usd"], "credits": sums[call]["credits"] + line.Usage["credits"]}
		marks[call] = append(marks[call], line.Uncertain...)
	}
	return sums, marks
}

// judge compares the ledger and the budgets with the bills, at prices that are a multiple of the first ones.
func (r *endingRun) judge(reference string, times int64) {
	_, row, found := strings.Cut(reference, "\n| "+r.row)
	if !found {
		r.t.Fatalf("the reference has no row %q", r.row)
	}
	_, words, _ := strings.Cut(row[:strings.IndexByte(row, '\n')], "| ")
	sums, marks := r.charged()
	owed := map[string]int64{}
	for i, c := range r.calls {
		got, name := sums[fmt.Sprint(i)], fmt.Sprintf("%s, %s, %s, budget in %s, price × %d", r.name, c.api.name, c.mode, c.metric, times)
		paid, usd := c.bounds(r.t, words, len(r.closers) > 1)
		for metric, want := range map[string]costRange{"usd": usd, "credits": {paid.least / oracle.CreditPrice, paid.most / oracle.CreditPrice}} {
			if got[metric] < times*want.least || got[metric] > times*want.most {
				r.t.Errorf("%s: %d %s, want %d to %d; billed %d + %d tokens; %d %.100q", name, got[metric], metric, times*want.least, times*want.most,
					c.billedInput.Load(), c.billedOutput.Load(), c.response.Code, c.response.Body)
			}
		}
		if r.row == rowReported && c.billedOutput.Load() < c.words {
			r.t.Errorf("%s: the provider made %d of %d tokens", name, c.billedOutput.Load(), c.words)
		}
		if r.mark != "" && !slices.Contains(marks[fmt.Sprint(i)], r.mark) {
			r.t.Errorf("%s: marked %v, want %s", name, marks[fmt.Sprint(i)], r.mark)
		}
		owed[c.key.ID] += got[c.metric]
	}
	for _, b := range list[balance](r.account, "/balances") {
		if b.Used != owed[b.Entity] || b.Reserved != 0 {
			r.t.Errorf("%s: a budget in %s has used %d and reserved %d, and its lines have %d", r.name, b.Capability, b.Used, b.Reserved, owed[b.Entity])
		}
	}
	var verification client.LedgerVerification
	r.account.insist(http.MethodGet, r.account.path("/ledger/verify"), nil, &verification)
	if !verification.Valid {
		r.t.Errorf("%s: %+v", r.name, verification.Faults)
	}
}

// -first-seed chooses other sizes.
func TestACallIsChargedItsBillHoweverItEnds(t *testing.T) {
	reference := string(must(os.ReadFile("../../../docs/gateway.md")))
	within(t, "", func(a *tenant) {
		random := rand.New(rand.NewPCG(*firstSeed, 0))
		var runs []*endingRun
		for i, e := range endings {
			if e.row == rowUnsent && kernelboot.ID() == "" {
				continue // this system cannot tell a crash from a power loss
			}
			r := &endingRun{ending: e, t: t, account: a.tenant(fmt.Sprint("ending", i))}
			r.prepare(random)
			runs = append(runs, r)
		}
		time.Sleep(2 * time.Second)
		began := time.Now()
		var running sync.WaitGroup
		for _, r := range runs {
			running.Go(r.play)
		}
		running.Wait()
		time.Sleep(time.Until(began.Add(90 * time.Second))) // every reservation has expired
		for _, r := range runs {
			a.closers = append(a.closers, r.closers...)
			r.judge(reference, 1)
		}
		a.insist(http.MethodPut, "/v1/prices/overrides/large?effective_at="+began.Add(-time.Hour).UTC().Format(time.RFC3339), priced(0.5), nil)
		for _, r := range runs {
			r.account.insist(http.MethodPost, r.account.path("/adjustments/reprice"), object{"model": "large"}, nil)
			r.judge(reference, 2)
		}
	})
}
