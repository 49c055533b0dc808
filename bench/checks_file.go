package bench

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
)

// maxChecksBytes bounds a file of checks.
const maxChecksBytes = 64 << 20

// ReadChecks reads bodies of POST /v1/check, one a line. account is for the lines that name neither an account nor a key.
func ReadChecks(r io.Reader, account string) (checks []client.CheckRequest, err error) {
	text, err := input.ReadAll(r, maxChecksBytes)
	if err != nil {
		return nil, err
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		check, err := readCheck(line, account)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		checks = append(checks, check)
	}
	if len(checks) == 0 {
		return nil, errors.New("it is empty: write one body of POST /v1/check on each line")
	}
	return checks, nil
}

func readCheck(line []byte, account string) (c client.CheckRequest, err error) {
	if err := input.JSON(line, &c); err != nil {
		return c, fmt.Errorf("%w; write one body of POST /v1/check on each line", input.Explain(err))
	}
	if c.OnExpiry != nil || c.Standing != "" {
		return c, errors.New("on_expiry and standing name one call, and a line is sent many times: leave them out")
	}
	if c.Quiet && c.ReserveTTLMS != 0 {
		return c, errors.New("a quiet check reserves nothing: leave out quiet or reserve_ttl_ms")
	}
	if account != "" && c.Account != "" && c.Account != account {
		return c, fmt.Errorf("it names another account than --account %s: leave out one of them", account)
	}
	if c.Key != "" {
		return c, nil
	}
	c.Account = cmp.Or(c.Account, account)
	if c.Account == "" || len(c.Entities) == 0 {
		return c, errors.New("it names no caller: give account and entities, or key")
	}
	return c, nil
}

// usesOwnSetup reports whether the calls meet the user's own budgets and limits.
func (l *Load) usesOwnSetup() bool { return len(l.Callers)+len(l.Checks) > 0 }

// isDryRun reports whether the calls must use up nothing.
func (l *Load) isDryRun() bool { return l.usesOwnSetup() && !l.Spend }

// checkBodies is one of Load.Checks, encoded before the run.
type checkBodies struct{ plain, reserving []byte }

func (l *Load) encodeChecks() (all []checkBodies, err error) {
	all = make([]checkBodies, len(l.Checks))
	for i, c := range l.Checks {
		c.Repeated = c.Repeated || l.isDryRun()
		c.ReserveTTLMS = cmp.Or(c.ReserveTTLMS, reserveTTL.Milliseconds())
		if all[i].reserving, err = json.Marshal(c); err != nil {
			return nil, err
		}
		c.ReserveTTLMS = 0
		c.Quiet = c.Quiet || l.isDryRun()
		if all[i].plain, err = json.Marshal(c); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// encodeOwnCheck writes the body of one of Load.Checks, and returns what it does. A line that reserves does so in any
// workload, if the run may spend. A quiet line never does.
func (r *loadRun) encodeOwnCheck(c *call, kind Kind) Kind {
	if r.Spend && r.Checks[c.caller].ReserveTTLMS != 0 {
		kind = KindReserve
	}
	if r.Checks[c.caller].Quiet {
		kind = KindCheck
	}
	body := r.bodies[c.caller].plain
	if kind == KindReserve {
		body = r.bodies[c.caller].reserving
	}
	c.body = append(c.body[:0], body...)
	return kind
}

// eventOf returns the event of a call that has used all that its check names.
func eventOf(c *client.CheckRequest) client.Event {
	e := client.Event{
		Account: c.Account, Entities: c.Entities, Key: c.Key, Member: c.Member, Subjects: c.Subjects,
		Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: c.Usage, Parts: c.Parts,
	}
	if len(e.Usage) == 0 {
		e.Usage = client.Usage{"requests": 1}
	}
	return e
}
