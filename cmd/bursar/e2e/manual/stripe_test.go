package manual

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// The handler gets the plans and the token that the guide and its own page have made, and only the events that its page lists.
func TestTheStripeHandlerEndsInTheSameState(t *testing.T) {
	const guide, page, examples = "sell-credits.md", "stripe.md", "../client/python/examples/"
	t.Parallel()
	e2e.NotShort(t)
	if lacksPython(read(t, guide)) {
		e2e.NotInstalled(t, "BURSAR_CLIENT_PYTHON does not name a Python with client/python/requirements-dev.txt")
	}
	r := newReader(t)
	r.install()
	r.follow(guide, read(t, guide))
	r.follow(page, read(t, page))
	r.save(page, read(t, page))
	for _, name := range []string{"stripe_billing.py", "stripe_billing_test.py", "stripe_cash_test.py"} {
		r.save(name, read(t, examples+name))
	}
	p := r.shell("exec python3 -m pytest -q --tb=short --maxfail=5 stripe_billing_test.py stripe_cash_test.py")
	if code := p.Wait(5 * e2e.CommandWithin); code != e2e.ExitDone {
		t.Fatalf("exited with %d:\n%s%s", code, p.Stdout, p.Logged())
	}
}
