package producttest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
)

// flakyReceiver has one sink with content and two without. It is away for seconds at a time.
type flakyReceiver struct {
	mu      sync.Mutex
	random  *rand.Rand
	back    time.Time
	records map[string]export.Record // with content, by event
	private []string                 // the bodies that the other sinks got
}

func (*flakyReceiver) Sinks(string) []export.Sink {
	return []export.Sink{
		{ID: "content", Type: export.SinkHTTP, URL: "http://receiver/content", Content: true},
		{ID: "private", Type: export.SinkHTTP, URL: "http://receiver/private"},
		{ID: "spans", Type: export.SinkOTLP, URL: "http://receiver/spans"},
	}
}

func (f *flakyReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body := must(io.ReadAll(r.Body))
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().After(f.back) && f.random.IntN(8) == 0 {
		f.back = time.Now().Add(time.Duration(1+f.random.IntN(5)) * time.Second)
	}
	if time.Now().Before(f.back) {
		status := oneOf(f.random, 0, 429, 502, 503, 504)
		if status == 0 {
			panic(http.ErrAbortHandler)
		}
		w.WriteHeader(status)
		return
	}
	if r.URL.Path != "/content" {
		f.private = append(f.private, string(body))
		return
	}
	var records []export.Record
	must(0, json.Unmarshal(body, &records))
	for _, record := range records {
		f.records[record.Event] = record
	}
}

// -first-seed chooses other sizes and outages.
func TestEachCallIsExportedWithItsCostHoweverItEnds(t *testing.T) {
	within(t, "", func(a *tenant) {
		random := rand.New(rand.NewPCG(*firstSeed, 0))
		receiver := &flakyReceiver{random: rand.New(rand.NewPCG(*firstSeed, 1)), records: map[string]export.Record{}}
		server := &http.Server{Handler: receiver}
		go server.Serve(must(a.network.Host("receiver").Listen("receiver:80")))
		a.closers = append(a.closers, func() { server.Close() })
		var runs []*endingRun
		for i, e := range endings {
			if !strings.HasPrefix(e.name, "crashed") && !strings.HasPrefix(e.name, "lost") { // a crash takes the queue along
				r := &endingRun{ending: e, t: t, account: a.tenant(fmt.Sprint("ending", i)), sinks: receiver}
				r.prepare(random)
				runs = append(runs, r)
			}
		}
		time.Sleep(2 * time.Second)
		var running sync.WaitGroup
		for _, r := range runs {
			running.Go(r.play)
		}
		time.Sleep(500 * time.Millisecond) // a call keeps the price of its beginning
		a.insist(http.MethodPut, "/v1/prices/overrides/large", priced(0.5), nil)
		running.Wait()
		time.Sleep(2 * time.Minute)

		receiver.mu.Lock()
		defer receiver.mu.Unlock()
		private := strings.Join(receiver.private, "")
		if strings.Contains(private, " the") {
			t.Error("a sink in privacy mode has text")
		}
		for _, r := range runs {
			a.closers = append(a.closers, r.closers...)
			r.judgeRecords(receiver.records, private)
		}
	})
}

func (r *endingRun) judgeRecords(records map[string]export.Record, private string) {
	lines := map[string]int64{}
	for _, line := range list[client.LedgerLine](r.account, "/ledger") {
		lines[line.EventID] = line.Usage["usd"]
		if _, isExported := records[line.EventID]; !isExported {
			r.t.Errorf("%s: a line of %s has no record", r.name, r.calls[must(parseInt(line.Subjects["session"]))].api.name)
		}
	}
	exported := map[int64]bool{}
	for id, record := range records {
		if record.Account != r.account.name {
			continue
		}
		number := must(parseInt(record.Subjects["session"]))
		c := r.calls[number]
		exported[number] = true
		if want := client.Dollars(lines[id]); record.CostUSD.String() != want {
			r.t.Errorf("%s, %s, %s: the record has $%s, and the ledger $%s", r.name, c.api.name, c.mode, record.CostUSD, want)
		}
		if strings.Count(private, id) < 2 {
			r.t.Errorf("%s, %s: the sinks in privacy mode lack the call", r.name, c.api.name)
		}
		isWhole := record.AnswerText == strings.Repeat(" the", int(c.billedOutput.Load()))
		if !strings.HasPrefix(record.Question, fmt.Sprint("call ", number)) || r.row == rowReported && !isWhole {
			r.t.Errorf("%s, %s: the question is %.20q, and the answer has %d bytes", r.name, c.api.name, record.Question, len(record.AnswerText))
		}
	}
	if len(exported) != len(r.calls) {
		r.t.Errorf("%s: %d of %d calls have a record", r.name, len(exported), len(r.calls))
	}
}

func parseInt(s string) (int64, error) { return json.Number(s).Int64() }

func TestListingModelsIsNoRefusedCall(t *testing.T) {
	within(t, "key k1 kim", func(a *tenant) {
		a.insist(http.MethodPut, a.path("/policies/few"), object{"models": object{"allow": []string{"small"}}}, nil)
		a.insist(http.MethodPut, a.path("/entities/"+a.keys["k1"].ID+"/policies"), object{"policies": []string{"few"}}, nil)
		time.Sleep(time.Second)
		for _, path := range []string{"/v1/models", "/v1/models/large", "/v1/models?bursar=apis"} {
			w := httptest.NewRecorder()
			a.gateways["g1"].ServeHTTP(w, newRequest(http.MethodGet, path, a.keys["k1"].Secret, nil))
			if path == "/v1/models" && (!strings.Contains(w.Body.String(), "small") || strings.Contains(w.Body.String(), "large")) {
				t.Errorf("the list is %s", w.Body)
			}
		}
		a.ask(context.Background(), a.gateways["g1"], clientAPIs["chat"], new(order), object{})
		time.Sleep(time.Second)
		if refusals := list[object](a, "/refusals"); len(refusals) != 1 {
			t.Errorf("one call was refused, and %d are listed", len(refusals))
		}
	})
}
