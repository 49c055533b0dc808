package routetest

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/portal"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAWeeklySummaryGoesOnceToEachChannelThatNamesIt(t *testing.T) {
	t.Parallel()
	c := newRandomCompany(t, 1)
	channels := map[string]string{"board": `,"events":["summary.weekly"]`, "twin": `,"events":["summary.*"]`, "org": `,"events":["summary.weekly"],"entity":"o0"`, "all": ""}
	for id, more := range channels {
		c.Must("PUT", "/v1/accounts/acme/channels/"+id, `{"type":"email","to":["a@acme.test"]`+more+`}`)
	}
	var planned []fsm.Body
	now := api.Now()
	plan := func(at int64) {
		err := portal.Summaries{Machine: c.Machine, Log: slog.New(slog.DiscardHandler)}.Raise(t.Context(), at, func(_ context.Context, b fsm.Body) error {
			planned = append(planned, b)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	plan(now)
	plan(now) // as by a second leader
	for _, body := range planned {
		c.Apply(body)
	}
	if plan(now); len(planned) != 4 {
		t.Errorf("%d summaries were proposed, want two of each place", len(planned))
	}
	for id := range channels {
		got := admintest.Decoded[client.List[map[string]any]](t, c.get(c.Root, "channels/"+id+"/deliveries")).Items
		if want := map[bool]int{true: 0, false: 1}[id == "all"]; len(got) != want {
			t.Errorf("channel %s has %d deliveries, want %d", id, len(got), want)
		}
	}
	weeks := schema.Cadence{Every: schema.EveryWeek, Timezone: companyZone}.Normal()
	to, _ := period.Newest().Period(weeks, now-8*3_600_000)
	for _, a := range admintest.Decoded[client.List[client.Alert]](t, c.get(c.Root, "alerts?event=summary.weekly")).Items {
		x := admintest.Decoded[client.WeeklySummary](t, a.Details)
		sum := x.Other
		for _, team := range x.Teams {
			sum += team.Spent
		}
		got := fmt.Sprint(x.Spent, sum, x.Before)
		week := c.total(a.Entity, to-7*api.DayMS, to)
		if want := fmt.Sprint(week, week, c.total(a.Entity, to-14*api.DayMS, to-7*api.DayMS)); got != want {
			t.Errorf("%s: the week, its teams and the week before are %s, want %s", a.Entity, got, want)
		}
	}
	if plan(now + 7*api.DayMS); len(planned) != 6 {
		t.Errorf("a week later, %d more are proposed", len(planned)-4)
	}
}

func TestFinanceGetsTheSummaryOnlyWhileItMayReadIt(t *testing.T) {
	t.Parallel()
	p := newPlane(t)
	const mine, channel = "/v1/accounts/acme/me/weekly-summary", "/v1/accounts/acme/channels/weekly-summary-subscribers"
	subscribe := func(token string) admintest.Reply { return p.Call(token, "PUT", mine, `{"subscribed":true}`) }
	second := p.NewMember("acme", people.Grant{Role: people.Finance, Entity: "acme"})
	ada, other := p.Ada(people.Finance, "acme"), p.TokenOf("acme", second)
	address := p.Must("GET", "/v1/accounts/acme/members/"+second, "").JSON["email"].(string)
	admintest.WantStatus(t, "support", subscribe(p.Holding(people.Support, "acme")), 403)
	for _, token := range []string{ada, other, ada} {
		admintest.WantStatus(t, "finance", subscribe(token), 200)
	}
	admintest.SameJSON(t, p.Call(ada, "GET", mine, ""), `{"subscribed":true}`)
	if to := p.Must("GET", channel, "").JSON["to"]; fmt.Sprint(to) != "[ada@acme.test "+address+"]" {
		t.Errorf("the subscribers are %v", to)
	}

	p.Must("POST", "/v1/accounts/acme/members/mem_test/suspend", "")
	err := portal.Summaries{Machine: p.Machine}.Raise(t.Context(), api.Now(), func(_ context.Context, b fsm.Body) error {
		p.Apply(b)
		return nil
	})
	sent, _, _ := notice.List(p.Machine, "acme", "weekly-summary-subscribers", "", 9)
	if err != nil || len(sent) != 1 || fmt.Sprint(sent[0].Left) != "["+address+"]" {
		t.Errorf("after Ada's suspension, the deliveries are %+v, %v", sent, err)
	}

	p.Must("PUT", channel, `{"type":"email","to":["boss@acme.test"]}`)
	admintest.WantStatus(t, "a channel with other alerts", subscribe(other), 409)
}
