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
	"github.com/bursar-dev/bursar/fsm/period"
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
	weeks := fsm.Cadence{Every: fsm.EveryWeek, Timezone: companyZone}.Normal()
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
