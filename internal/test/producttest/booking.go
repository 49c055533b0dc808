package producttest

import (
	"fmt"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

// book makes a manual entry. For the account itself it imports a bill, whose person is no member.
func (t *tenant) book(s step) {
	name, entity, usd := s.args[0], s.args[1], s.number("usd", 1)
	c := newCall(name, s)
	c.Booked = true
	path, body := "/manual-entries", object{"id": name, "provider": name, "entity": entity, "usd": usd, "reason": "A fee"}
	if entity == oracle.Root {
		c.Exempt = s.has("exempt")
		file := fmt.Appendf(nil, "Date,User,Kind,Cost\n%s,guest,On-Demand,%de-9\n", t.midnight.UTC().Format(time.DateOnly), usd)
		path, body = "/bill-imports", object{"report": name, "file": file, "exempt": c.Exempt}
	}
	c.Admitted = t.timed(func() { t.insist(http.MethodPost, t.path(path), body, nil) })
	c.Settled = c.Admitted
	c.Bills[name] = oracle.Bill{Least: oracle.Usage{USD: usd}, Most: oracle.Usage{USD: usd}}
	t.addCall(c)
}
