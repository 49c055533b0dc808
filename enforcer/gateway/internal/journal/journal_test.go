package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestAJournalThatCannotWriteSaysSoAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(client.Options{Endpoints: []string{"http://127.0.0.1:1"}, Token: "bt_test"}) // no event is sent
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		j, err := Open(t.TempDir(), "", c, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		j.Finish(nil)
		defer j.Close(t.Context())
		j.file.Close()
		if err := j.Begin(client.Event{ID: "a"}); !errors.Is(err, ErrUnwritable) || !errors.Is(j.Err(), ErrUnwritable) {
			t.Errorf("a call begins with %v, and the journal says %v", err, j.Err())
		}
		time.Sleep(2 * FlushEvery)
		if err := errors.Join(j.Err(), j.Begin(client.Event{ID: "b"})); err != nil {
			t.Errorf("after the file was written anew: %v", err)
		}
	})
}

func TestAScrubDropsEndedCallsAndKeepsTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(client.Options{Endpoints: []string{"http://127.0.0.1:1"}, Token: "bt_test"}) // no event is sent
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		j, err := Open(t.TempDir(), "", c, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		j.Finish(nil)
		defer j.Close(t.Context())
		err = errors.Join(j.Begin(client.Event{ID: "ended", Member: "jane@example.com"}), j.Begin(client.Event{ID: "before"}))
		j.end("ended")
		j.Progress("before", client.Usage{"output_tokens": 7}, "")
		if err := errors.Join(err, j.Scrub(), j.Begin(client.Event{ID: "after"})); err != nil || j.renamed {
			t.Fatalf("error %v; the folder is not synced: %v", err, j.renamed)
		}
		if text, err := os.ReadFile(j.path); err != nil || strings.Contains(string(text), "jane") {
			t.Errorf("the file has %s, error %v", text, err)
		}
		next := &Journal{path: j.path, calls: map[string]*entry{}} // as after a kill
		if err := next.read(); err != nil || len(next.calls) != 2 || next.calls["after"] == nil || next.calls["before"].Used["output_tokens"] != 7 {
			t.Errorf("the next process finds %v, error %v", next.calls, err)
		}
	})
}

func TestARejectedCallLeavesItsAmountsInTheLog(t *testing.T) {
	var logged strings.Builder
	j := &Journal{log: slog.New(slog.NewTextHandler(&logged, nil))}
	j.rejected(client.Event{ID: "e1", Account: "acme", Model: "m", Usage: client.Usage{"output_tokens": 417}}, client.Rejection{Code: "unknown_capability"})
	for _, want := range []string{"level=ERROR", "event=e1", "account=acme", `\"model\":\"m\"`, `\"output_tokens\":417`, "code=unknown_capability"} {
		if !strings.Contains(logged.String(), want) {
			t.Errorf("%s lacks %s", &logged, want)
		}
	}
}

// slowLedger takes a millisecond for each event, one request at a time, and notes when each account's last came.
type slowLedger struct {
	busy chan struct{}
	last sync.Map
}

func (l *slowLedger) RoundTrip(r *http.Request) (*http.Response, error) {
	var in client.IngestRequest
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	l.busy <- struct{}{}
	time.Sleep(time.Duration(len(in.Events)) * time.Millisecond)
	<-l.busy
	for _, e := range in.Events {
		l.last.Store(e.Account, time.Now())
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	err := json.NewEncoder(w).Encode(client.IngestResponse{Durability: client.DurabilityQuorum, Accepted: len(in.Events)})
	return w.Result(), err
}

func TestOneAccountsBacklogDoesNotDelayAnothersEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ledger := &slowLedger{busy: make(chan struct{}, 1)}
		c, err := client.New(client.Options{Endpoints: []string{"http://node"}, Token: "bt_test", HTTPClient: &http.Client{Transport: ledger}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		j, err := Open(t.TempDir(), "", c, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		j.Finish(nil)
		const backlog = 5000
		began := time.Now()
		for i := range backlog + 1 {
			e := client.Event{ID: fmt.Sprint(i), Account: "busy", Usage: client.Usage{"requests": 1}}
			if i == backlog {
				e.Account = "quiet"
			}
			if err := j.Begin(e); err != nil {
				t.Fatal(err)
			}
			j.Settle(e)
		}
		if err := j.Close(t.Context()); err != nil || len(j.calls)+len(j.backlog) > 0 {
			t.Fatalf("%v, with %d calls and the backlogs %v left", err, len(j.calls), j.backlog)
		}
		quiet, _ := ledger.last.Load("quiet")
		if took := quiet.(time.Time).Sub(began); took > 1500*time.Millisecond {
			t.Errorf("the quiet account's event takes %v, beside a backlog of 5 s", took)
		}
	})
}
