package upgrade

// fillZones leaves budgets and sums in a zone whose rules came with cluster version 9, and a channel for what expires.
func (r *recorder) fillZones() {
	r.run("account", "create", "pacific", "Pacific", "--timezone", changedZone())
	r.run("budget", "set", "pacific", "pacific", "tokens", "100", "--every", "month", "--timezone", changedZone(), "--anchor", "2026-12-01")
	r.run("ingest", "pacific", "pacific", "--id", "in-winter", "--usage", "tokens=40")
	r.run("channel", "set", "pacific", "expiries", "--email-concerned", "--disable", "--events", "certificate.expiring,token.expiring")
	for _, path := range []string{"", "/assignments", "/usage?bucket=day", "/channels"} {
		r.paths = append(r.paths, "/v1/accounts/pacific"+path)
	}
}
