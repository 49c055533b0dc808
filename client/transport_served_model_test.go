package client

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func TestAServedModelIsForgottenAfterADayOfOthers(t *testing.T) {
	var served servedModels
	start := time.Unix(0, 0)
	for _, step := range []struct {
		hour        time.Duration
		model, want string
	}{{0, "a", "a"}, {1, "b", "ba"}, {23, "b", "ba"}, {24, "b", "b"}, {1000, "a", "a"}} {
		served.add("acme", servedKey{}, servedModel{name: step.model, seen: start.Add(step.hour * time.Hour)})
		got := ""
		for _, m := range served.of("acme", servedKey{}) {
			got += m.name
		}
		if got != step.want {
			t.Errorf("at hour %d the models are %q, want %q", step.hour, got, step.want)
		}
	}
}

func TestAFallbackIsNotTakenForTheRoutesModel(t *testing.T) {
	for fallback, wantLearned := range map[string]bool{"": false, "large": false, "maker/large-latest": false, "Large:free": false, "small": true} {
		r := &provider.Request{Model: "deployment", Others: []provider.OtherModel{{Model: fallback}}}
		g := &Governed{t: new(Transport), request: r, route: Route{Model: r.Model}}
		g.learnServed(&provider.Answer{Model: "large-2506"})
		if learned := len(g.t.served.of(g.tenant(), g.servedKey())) > 0; learned != wantLearned {
			t.Errorf("with the fallback %q, large-2506 is learned: %t", fallback, learned)
		}
		if known := g.knownServed(); len(known) != 1 || known[0].name != "large-2506" {
			t.Errorf("the next request with the fallback %q knows %v", fallback, known)
		}
	}
}

func TestATierThatWasServedInPlaceOfAnotherIsReservedForSuchRequests(t *testing.T) {
	transport := new(Transport)
	call := func(tier string) *Governed {
		return &Governed{t: transport, request: &provider.Request{Model: "m", Tier: tier}, route: Route{Model: "m"}}
	}
	call("flex").learnServed(&provider.Answer{Model: "m", Tier: "default"})
	call("auto").learnServed(&provider.Answer{Model: "m", Tier: "priority"})
	for tier, want := range map[string]string{"flex": `[""]`, "": `["priority"]`, "priority": "[]"} {
		var got []string
		for _, p := range call(tier).servedAlternatives() {
			got = append(got, p.ServiceTier)
		}
		if fmt.Sprintf("%q", got) != want {
			t.Errorf("a request for %q also reserves at %q, want %s", tier, got, want)
		}
	}
}

func TestACutCallIsTakenForTheModelAndTierThatItsBudgetHasCounted(t *testing.T) {
	g := &Governed{t: new(Transport), request: &provider.Request{Model: "router"}, route: Route{Model: "router"}}
	g.learnServed(&provider.Answer{Model: "small-2026-01-02", Tier: "priority"})
	g.learnServed(&provider.Answer{Model: "large"})
	g.stopped = &DeniedError{Decision: &CheckResponse{DeniedBy: &Denial{Models: []string{"maker/Small"}}}}
	if p := g.guessServed(new(provider.Answer), provider.Part{}); p.Model != "small-2026-01-02" || p.Tier != "priority" {
		t.Errorf("%+v", p)
	}
}
