package client

import (
	"math"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestARefusalNamesItsBudgetInWords(t *testing.T) {
	const cent = 10_000_000
	midnight := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for want, change := range map[string]func(why *CheckResponse, d *Denial){
		"Daily budget exceeded for key laptop: $19.94 of $20.00 used. It resets at 00:00 UTC. This request needs $0.061. Ask for more: https://b.test/": func(why *CheckResponse, _ *Denial) {
			why.RequestURL = "https://b.test/"
		},
		"Monthly budget exceeded for cost center c-7: $19.94 of $20.00 used, and $0.0000011 reserved. It resets on 2027-01-01 at 00:00 UTC. This request needs $0.061.": func(_ *CheckResponse, d *Denial) {
			d.Cadence.Every, d.Type, d.Entity, d.Name, d.Reserved = "month", "cost_center", "c-7", "", 1_001
		},
		"Daily budget on claude-opus-*, o3 exceeded for end user u:17: $19.94 of $20.00 used. It resets at 00:00:30 UTC. This request needs $0.061.": func(_ *CheckResponse, d *Denial) {
			d.Subject, d.Models, d.ResetsAt = "end_user:u:17", []string{"claude-opus-*", "o3"}, new(midnight.Add(30*time.Second))
		},
		"Budget exceeded for key laptop: 9 input tokens of 10 input tokens used. This request needs 2 input tokens.": func(_ *CheckResponse, d *Denial) {
			d.Cadence.Every, d.ResetsAt, d.Capability, d.Used, d.Limit, d.Requested = "never", nil, "input_tokens", 9, 10, 2
		},
		"Daily budget exceeded for key laptop: $0.00 of $20.00 used. This request needs $9,223,372,036.85, which is more than the whole budget.": func(why *CheckResponse, d *Denial) {
			why.Code, d.Used, d.Requested = CodeExceedsLimit, 0, math.MaxInt64
		},
		"Monthly budget exceeded for key laptop: $19.94 of $20.00 used. It resets on 2027-01-01 at 00:00 Asia/Tokyo.": func(_ *CheckResponse, d *Denial) {
			d.Cadence, d.ResetsAt, d.Requested = Cadence{Every: "month", Timezone: "Asia/Tokyo"}, new(midnight.Add(-9*time.Hour)), 1
		},
		"Daily budget exceeded for key laptop: $19.00 of $20.00 used, and $1.00 reserved. It resets at 00:00 UTC. This request needs $0.061.": func(_ *CheckResponse, d *Denial) {
			d.Used, d.Reserved, d.Own, d.Cadence.Timezone = 0, 2000*cent, 1900*cent, "Unknown/Zone"
		},
		"Daily budget exceeded for key laptop: 9.95 eur of 10 eur used. It resets at 00:00 UTC. This request needs 0.25 eur.": func(_ *CheckResponse, d *Denial) {
			d.Capability, d.Decimals, d.Used, d.Limit, d.Requested = "eur", 2, 995, 1000, 25
		},
		"Daily budget exceeded for key laptop: $0.9932 of $1.00 used. It resets at 00:00 UTC. This request needs $0.061.": func(_ *CheckResponse, d *Denial) {
			d.Used, d.Limit = 993_127_500, 100*cent
		},
		"Daily budget exceeded for key laptop: $19.999999999 of $20.00 used. It resets at 00:00 UTC. This request needs $0.061.": func(_ *CheckResponse, d *Denial) {
			d.Used = d.Limit - 1
		},
		`Budget exceeded for unknown customer job: $19.94 of $20.00 used. The call names "job", and no entity has this ID in Acme. Create the entity, or correct the ID.`: func(_ *CheckResponse, d *Denial) {
			d.Subject, d.Name, d.Cadence.Every, d.ResetsAt, d.Requested = "unknown_customer:job", "Acme", "never", nil, 1
		},
		"Budget exceeded for unknown entity *: $19.94 of $20.00 used. The call names an ID, and no entity has this ID in Globex. Unknown names share this budget if they are too many, or are not valid. Create the entity, or correct the ID.": func(_ *CheckResponse, d *Denial) {
			d.Subject, d.Name, d.Cadence.Every, d.ResetsAt, d.Requested = "unknown_entity:*", "Globex", "never", nil, 1
		},
		"Not enough credits for customer Globex: it has no plan or grant that gives it credits. This request needs 20 credits.": func(why *CheckResponse, d *Denial) {
			why.Code = CodeExceedsLimit
			*d = Denial{Name: "Globex", Type: "customer", Capability: "credits", Cadence: Cadence{Every: "never"}, Requested: 20}
		},
		"Daily budget exceeded for key laptop: its limit is $0.00. This request needs $0.061.": func(why *CheckResponse, d *Denial) {
			why.Code, d.Used, d.Limit = CodeExceedsLimit, 0, 0
		},
		"This call could not be decided, because the rest of its budget is leased to a Bursar node that is down. Such calls fail until the node returns or its leases are freed.": func(why *CheckResponse, _ *Denial) {
			*why = CheckResponse{Code: CodeLeaseUnreachable}
		},
		"A spending limit of this service has been reached.": func(why *CheckResponse, _ *Denial) {
			why.AboveCustomer, why.RequestURL = true, "https://b.test/"
		},
		"This call is refused: it is full.": func(why *CheckResponse, _ *Denial) {
			*why = CheckResponse{Code: CodeRateLimited, Policy: "vendor", Detail: "it is full", AboveCustomer: true}
		},
		"This key's rules refuse this call: it is full.": func(why *CheckResponse, _ *Denial) {
			*why = CheckResponse{Code: CodeRateLimited, Policy: "rules-key_01", Detail: "it is full"}
		},
		"This call is refused, because it is full.": func(why *CheckResponse, _ *Denial) {
			*why = CheckResponse{Code: CodeTooManySubjects, Detail: "it is full"}
		},
	} {
		why := &CheckResponse{Code: CodeBudgetExhausted, DeniedBy: &Denial{
			Entity: "key_1", Name: "laptop", Type: "key", Capability: "usd", Cadence: Cadence{Every: "day"},
			Limit: 2000 * cent, Used: 1994*cent - 1, Requested: 6*cent + 2, ResetsAt: &midnight,
		}}
		if change(why, why.DeniedBy); RefusalMessage(why) != want {
			t.Errorf("\n got %s\nwant %s", RefusalMessage(why), want)
		}
	}
}

func TestARefusalForCreditsHasTheBalanceAndNoLifetimeSums(t *testing.T) {
	first, second := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC)
	const who, needs = "Not enough credits for end user u-17: ", ". This request needs 20 credits."
	for want, b := range map[string]CreditBalance{
		who + "12 credits left" + needs:                       {CreditRemaining: new(int64(12))},
		who + "the balance is overdrawn by 3 credits" + needs: {CreditRemaining: new(int64(0)), Overdraft: new(int64(3))},
		who + "12 credits left" + needs + " 1,000 credits will be added on 2027-01-01 at 00:00 UTC.": {
			CreditRemaining: new(int64(12)), NextExpiry: &CreditEvent{At: first, Amount: 12}, NextRenewal: &CreditEvent{At: first, Amount: 1000},
		},
		who + "12 credits left" + needs + " 7 credits will be added on 2027-01-01 at 05:30 Asia/Kolkata.": {
			CreditRemaining: new(int64(12)), NextRenewal: &CreditEvent{At: first, Amount: 7, Timezone: "Asia/Kolkata"},
		},
		who + "12 credits left" + needs + " 5 credits will expire on 2027-01-01 at 00:00 UTC. 1,000 credits will be added on 2027-02-01 at 00:00 UTC.": {
			CreditRemaining: new(int64(12)), NextExpiry: &CreditEvent{At: first, Amount: 5}, NextRenewal: &CreditEvent{At: second, Amount: 1000},
		},
	} {
		d := &Denial{Subject: "end_user:u-17", Capability: "credits", Limit: 90_012, Used: 90_000, Requested: 20, CreditBalance: b}
		if got := explainBudget(&CheckResponse{Code: CodeBudgetExhausted, DeniedBy: d}); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestARefusalHasAnAmountOfOneInTheSingular(t *testing.T) {
	for capability, want := range map[string]string{
		"credits": "1 credit", "search_queries": "1 search query", "web_fetches": "1 web fetch", "sms": "1 sms", "gold": "1 gold",
	} {
		denial := &Denial{Capability: capability, Decimals: 2, Requested: 200}
		denial.CreditRemaining = new(int64(100))
		if got := RefusalMessage(&CheckResponse{DeniedBy: denial}); !strings.Contains(got, want+" left") {
			t.Errorf("got %q, want %q left", got, want)
		}
	}
}
