package gateway

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var failoverSeeds = flag.Uint64("failover-seeds", 0, "histories for each API in TestAFurtherProviderNeverMakesACallWorse")

// retryingClient gives up and tries again as a real one does.
type retryingClient struct {
	name           string
	timeout        time.Duration
	tries          int
	retriesStreams bool // that have begun
	retriesLimits  bool
}

var retryingClients = []retryingClient{
	{name: "an SDK", timeout: 10 * time.Minute, tries: 3, retriesLimits: true},
	{name: "an SDK with a timeout", timeout: 2 * time.Minute, tries: 3, retriesLimits: true},
	{name: "Claude Code", timeout: 5 * time.Minute, tries: 11, retriesStreams: true, retriesLimits: true},
	{name: "Codex", timeout: 20 * time.Minute, tries: 5, retriesStreams: true},
}

// faultyTurn is one turn of a history, with a fault for each provider.
type faultyTurn struct {
	streams bool
	faults  []providerFault
}

func (turn faultyTurn) count(is func(providerFlaw) bool) (n int) {
	for _, fault := range turn.faults {
		if is(fault.flaw) {
			n++
		}
	}
	return n
}

func (turn faultyTurn) isCalm() bool { return turn.count(isFlawless) == len(turn.faults) }

func isFlawless(flaw providerFlaw) bool { return flaw == flawless }
func takesATry(flaw providerFlaw) bool  { return flaw >= hangsAtOnce }

// randomHistory returns turns of which the first two and the last two are calm. No turn has as many providers that take a
// try as the client has tries.
func randomHistory(random *rand.Rand, c retryingClient) []faultyTurn {
	turns, providers := make([]faultyTurn, 9), 2+random.IntN(3)
	flaws := hangsAfterOpening
	if c.retriesStreams {
		flaws = flawCount
	}
	for i := range turns {
		turn := faultyTurn{streams: random.IntN(3) > 0, faults: make([]providerFault, providers)}
		for n := range providers {
			fault := &turn.faults[n]
			fault.lag = []time.Duration{0, 0, time.Second, 8 * time.Second}[random.IntN(4)]
			fault.lasts = []time.Duration{400 * time.Millisecond, 3 * time.Second, 24 * time.Hour}[min(2, n+random.IntN(3))]
			if i < 2 || i >= len(turns)-2 || random.IntN(3) == 0 {
				continue
			}
			fault.flaw = providerFlaw(random.IntN(int(flaws)))
			isVerdict := fault.flaw == refusesAll && !slices.Contains([]providerFlaw{failsByStatus, limitsRate}, turn.faults[0].flaw)
			if isVerdict || turn.count(takesATry) == c.tries {
				fault.flaw = hangsAtOnce
			}
			if turn.count(takesATry) == c.tries {
				fault.flaw = flawless
			}
		}
		if i == 0 {
			turn.faults[0].lag = 90 * time.Second // a slow model
		}
		turns[i] = turn
	}
	return turns
}

// turnResult is what a client has got.
type turnResult struct {
	issuer   string // empty: nobody has served it
	took     time.Duration
	statuses []int
	tries    int   // the most that the client and the gateway have made
	requests []int // of its last try, by provider
}

func (c retryingClient) call(r *rig, p *sealingProviders, url, body string) (result turnResult) {
	began := time.Now()
	for try := range c.tries {
		p.with(func() { p.requests = make([]int, len(p.faults)) })
		status, header, text := c.try(r, url, body)
		synctest.Wait()
		p.with(func() { result.requests = slices.Clone(p.requests) })
		result.statuses, result.took = append(result.statuses, status), time.Since(began)
		tries := 1
		if strings.HasPrefix(text, commentPing) {
			tries += maxOwnRetries
		}
		result.tries += tries
		if slices.Max(result.requests) > 2*tries {
			r.Errorf("one try has made the requests %v", result.requests)
		}
		if served := anySeal.FindStringSubmatch(unframed(text)); served != nil {
			result.issuer = served[1]
			break
		}
		retries := map[int]bool{0: true, 200: c.retriesStreams, 408: true, 429: c.retriesLimits}[status] || status >= 500
		if !retries || header.Get("X-Should-Retry") == "false" {
			break
		}
		wait := min(500*time.Millisecond<<try, 8*time.Second)
		if seconds, err := strconv.Atoi(header.Get("Retry-After")); err == nil {
			wait = time.Duration(seconds) * time.Second
		}
		time.Sleep(wait)
	}
	return result
}

func (c retryingClient) try(r *rig, url, body string) (status int, _ http.Header, text string) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	timeout := time.AfterFunc(c.timeout, cancel)
	defer timeout.Stop()
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer acme")
	response, err := r.http.Transport.RoundTrip(request)
	if err != nil {
		return 0, nil, ""
	}
	defer response.Body.Close()
	for lines := bufio.NewReader(response.Body); err == nil; { // a stream may break off
		var line string
		line, err = lines.ReadString('\n')
		text += line
		if text == strings.Repeat(commentPing, len(text)/len(commentPing)) && !c.retriesStreams {
			timeout.Reset(c.timeout) // an SDK's timeout is for silence, and an agent's for the next event
		}
	}
	return response.StatusCode, response.Header, text
}

// playHistory holds a conversation through a gateway with so many providers, or for 0 directly with the first.
func playHistory(t *testing.T, on network, api sealedAPI, c retryingClient, turns []faultyTurn, providers int, seed uint64) (results []turnResult) {
	p := &sealingProviders{api: api, random: rand.New(rand.NewPCG(seed, 1))}
	r, url := newRigOn(t, on, 1_000_000_000, demo.Options{}, nil), on.serve(t, p)
	r.stop()
	r.url = url + "/0"
	if providers > 0 {
		all := make(Fixed, providers)
		for i := range all {
			all[i] = Provider{ID: fmt.Sprint("p", i), BaseURL: fmt.Sprint(url, "/", i), Priority: i}
			servingAs(api.kind, []string{OnHangupCancel, OnHangupDrain}[seed/4%2])(&all[i])
		}
		r.open(t.TempDir(), all)
		defer r.stop()
	}
	history, issuers, served := api.user, map[string]bool{}, 0
	for i, turn := range turns {
		p.with(func() { p.faults, p.began = turn.faults, time.Now() })
		path := map[bool]string{false: api.path, true: api.streamPath}[turn.streams]
		result := c.call(r, p, r.url+path, strings.NewReplacer("STREAM", fmt.Sprint(turn.streams), "HISTORY", history).Replace(api.body))
		results = append(results, result)
		if !turn.isCalm() {
			time.Sleep(8 * time.Minute) // pauses end
		}
		history += "," + api.user
		if result.issuer == "" {
			continue
		}
		p.with(func() {
			if kept := strings.Count(p.served, "Kept."); kept != served {
				t.Errorf("turn %d has %d of %d earlier answers", i, kept, served)
			}
			isReadable := len(issuers) == 1 && turn.isCalm()
			if isReadable && strings.Count(p.served, "sealed-by") != strings.Count(history, "sealed-by") {
				t.Errorf("turn %d has lost reasoning whose issuer is sound", i)
			}
		})
		served++
		if i == 1 && providers > 0 && seed%3 == 0 { // as if a provider had been removed
			result.issuer = "9"
		}
		issuers[result.issuer] = true
		history += "," + strings.Replace(api.turn, "SEAL", fmt.Sprint("sealed-by-", result.issuer, "-", i), 1) + "," + api.user
	}
	if providers > 0 {
		lines := r.node.lines(t, served)
		certain := len(slices.DeleteFunc(slices.Clone(lines), func(e client.Event) bool { return e.Basis != client.BasisTold && len(e.Uncertain) > 0 }))
		p.with(func() {
			if certain != p.bills || p.bills != served || len(lines)-certain > p.cutShort {
				t.Errorf("%d lines of which %d are certain, for %d turns, %d bills and %d cut responses", len(lines), certain, served, p.bills, p.cutShort)
			}
		})
	}
	return results
}

// extraTime returns how much longer than directly a turn may take, as DESIGN.md states it.
func (turn faultyTurn) extraTime(c retryingClient, got turnResult) time.Duration {
	isPinged := got.tries > len(got.statuses)
	perTry := 10 * time.Second // the client's own wait
	timeout := c.timeout
	if isPinged && !c.retriesStreams && turn.count(isFlawless) == 0 { // the last provider is waited for
		timeout = defaultFirstByte
	}
	for _, fault := range turn.faults {
		perTry += 2 * fault.lag
		isOnlySearched := turn.faults[0].flaw == flawless && turn.streams
		switch {
		case fault.flaw == hangsAtOnce && isOnlySearched:
			perTry += 20 * time.Second
		case fault.flaw == hangsAtOnce, fault.flaw == hangsAfterOpening:
			perTry += timeout
		}
	}
	return time.Duration(got.tries) * min(perTry, timeout+10*time.Second)
}

// rareHistories has, by API, one in which only a provider that was left for its silence can serve the call.
var rareHistories = map[string]uint64{"messages": 35, "messages at Vertex": 8, "chat at a router": 20}

func TestAFurtherProviderNeverMakesACallWorse(t *testing.T) {
	t.Parallel()
	for name, api := range sealedAPIs {
		var histories []uint64
		for n := range max(*failoverSeeds, suite.Size[uint64](1, 8)) {
			histories = append(histories, n)
		}
		if n, isKnown := rareHistories[name]; isKnown && !slices.Contains(histories, n) {
			histories = append(histories, n)
		}
		for _, n := range histories {
			seed := n + 1001*uint64(len(name)+len(api.turn))
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, on network) { compareThreeWays(t, on, api, seed) })
			})
		}
	}
}

func compareThreeWays(t *testing.T, on network, api sealedAPI, seed uint64) {
	c := retryingClients[seed%4]
	turns := randomHistory(rand.New(rand.NewPCG(seed, 0)), c)
	direct := playHistory(t, on, api, c, turns, 0, seed)
	for _, providers := range []int{1, len(turns[0].faults)} {
		for i, got := range playHistory(t, on, api, c, turns, providers, seed) {
			turn := faultyTurn{turns[i].streams, turns[i].faults[:providers]}
			fail := func(what string) {
				t.Errorf("%s: %s, turn %d %v: %v, and directly %v", what, c.name, i, turn, got, direct[i])
			}
			requests := 0
			for _, n := range got.requests {
				requests += n
			}
			switch {
			case got.issuer == "" && direct[i].issuer != "":
				fail("it is served only directly")
			case got.issuer == "" && turn.count(isFlawless) > 0:
				fail("it does not reach the sound provider")
			case direct[i].issuer != "" && got.took > direct[i].took+turn.extraTime(c, got):
				fail("it is held up")
			case i == len(turns)-1 && requests > 2:
				fail("the outage has not ended")
			}
		}
	}
}
