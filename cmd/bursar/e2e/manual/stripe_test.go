package manual

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// The handler gets the plans and the token that the guide has made, and only the events that the guide lists.
func TestTheStripeHandlerEndsInTheSameState(t *testing.T) {
	const guide, examples = "sell-credits.md", "../client/python/examples/"
	t.Parallel()
	e2e.NotShort(t)
	if lacksPython(read(t, guide)) {
		e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with client/python/requirements-dev.txt")
	}
	r := newReader(t)
	r.follow(quickStart, section(read(t, quickStart), "Start a node")+section(read(t, quickStart), "Open the setup link"))
	r.follow(guide, read(t, guide))
	r.save(guide, read(t, guide))
	for _, name := range []string{"stripe_billing.py", "stripe_billing_test.py", "stripe_cash_test.py"} {
		r.save(name, read(t, examples+name))
	}
	p := r.shell("exec python3 -m pytest -q --tb=short --maxfail=5 stripe_billing_test.py stripe_cash_test.py")
	if code := p.Wait(5 * e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("exited with %d:\n%s%s", code, p.Stdout, p.Logged())
	}
}
