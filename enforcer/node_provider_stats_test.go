package enforcer

import (
	"fmt"
	"testing"
	"time"
)

func TestProviderStatsCoverAnHourAndOneAccount(t *testing.T) {
	var p providerStats
	note := func(account string, minute int64, s ProviderStats, latenciesMS ...int64) {
		s.At = minute * time.Minute.Milliseconds()
		s.Latencies.Add(latenciesMS, s.Requests-s.Errors)
		p.note(account, &s)
	}
	note("acme", 0, ProviderStats{Provider: "openai", Requests: 1000})
	note("acme", 55, ProviderStats{Provider: "openai", Requests: 90}, 256)
	note("globex", 61, ProviderStats{Provider: "openai", Requests: 12, Errors: 2, Cause: "HTTP 500", CauseAt: 1, Failing: true}, 4096)
	note("globex", 62, ProviderStats{Provider: "mine", Own: true, Requests: 1})
	for account, want := range map[string]string{
		"":       "openai 102 2 256 4096 true HTTP 500;",
		"acme":   "openai 90 0 256 256 false ;",
		"globex": "mine 1 0 0 0 false ;openai 12 2 4096 4096 true HTTP 500;",
	} {
		got := ""
		for _, s := range p.find(account, 65*time.Minute.Milliseconds()) {
			got += fmt.Sprintf("%s %d %d %d %d %t %s;", s.Provider, s.Requests, s.Errors, s.Latencies.QuantileMS(0.5), s.Latencies.QuantileMS(0.95), s.Failing, s.Cause)
		}
		if got != want {
			t.Errorf("account %q has %q, want %q", account, got, want)
		}
	}
	if note("acme", 500, ProviderStats{Provider: "other"}); len(p.slots) != 1 {
		t.Errorf("%d entries are kept", len(p.slots))
	}
}

func TestAProviderRefusesMostOnlyWhileItDoes(t *testing.T) {
	var sum ProviderStats
	for minute := range int64(60) {
		refused := map[bool]float64{true: 60, false: 10}[minute/20 == 1]
		sum.add(&ProviderStats{At: minute * time.Minute.Milliseconds(), RecentRequests: 100, RecentErrors: refused})
		if hasSettled := minute%20 >= 2; hasSettled && sum.RefusesMost() != (refused > 50) {
			t.Errorf("minute %d, with %v of 100 refused: %+v", minute, refused, sum)
		}
	}
}

func TestOneAccountsSinksLeaveRoomForOthers(t *testing.T) {
	var stats providerStats
	for i := range maxProviderStats {
		stats.note("a", &ProviderStats{Service: "sink", Provider: fmt.Sprint(i), Own: true, Dropped: 1})
	}
	for range 2 {
		stats.note("b", &ProviderStats{Service: "sink", Provider: "s", Own: true, Dropped: 2})
	}
	if a, b := stats.find("a", 0), stats.find("b", 0); len(a) != maxSinkStats || len(b) != 1 || b[0].Dropped != 4 {
		t.Errorf("one account has %d sinks, and the other %+v", len(a), b)
	}
}
