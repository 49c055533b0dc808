package deliver

import (
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAlertsAboutCreditsSayTheBalance(t *testing.T) {
	for _, c := range []struct{ event, details, want string }{
		{schema.EventCreditLow, `{"credit_remaining":20,"low_balance":50}`, "Globex is low on credits: 20 credits left."},
		{
			schema.EventCreditExpired, `{"credit_remaining":20,"grant":"trial","expired":7}`,
			"Globex: 7 credits from the credit grant trial expired unused. The balance is now 20 credits.",
		},
		{
			schema.EventExhausted, `{"credit_remaining":0,"overdraft":3}`,
			"Globex is out of credits, and its calls are refused. The balance is overdrawn by 3 credits.",
		},
	} {
		a := &client.Alert{Event: c.event, Assignment: "asg_1", Capability: "credits", Details: []byte(c.details)}
		if got := sentence(a, Names{Entity: "Globex", Unit: "credits"}); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func TestAnAlertSaysUsedUpOnlyIfItIs(t *testing.T) {
	for _, c := range []struct {
		used          int64
		details, want string
	}{
		{350, "", "Ann has used up its budget"},
		{300, "", "Ann has too little of its budget left for a call"},
		{350, `{"credit_remaining":0}`, "Ann is out of credits"},
		{300, `{"credit_remaining":50}`, "Ann has too few credits for a call"},
		{360, `{"credit_remaining":0,"overage_limit":20}`, "Ann has too few credits for a call"},
		{370, `{"credit_remaining":0,"overage_limit":20}`, "Ann is out of credits"},
	} {
		a := client.Alert{
			Event: schema.EventExhausted, Assignment: "asg_1", Cadence: &client.Cadence{Every: "never"},
			Used: &c.used, Limit: new(int64(350)), Details: []byte(c.details),
		}
		if got := wordingOf(&a, Names{Entity: "Ann"}).headline; got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
