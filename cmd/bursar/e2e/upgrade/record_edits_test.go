package upgrade

import "github.com/bursar-dev/bursar/client"

// fillEdits leaves an account with a time zone, a backfill that the proposer has summed, carry-over in a default
// and a policy, and commands that name a revision.
func (r *recorder) fillEdits() {
	r.run("account", "create", "east", "East", "--timezone", "Asia/Tokyo")
	r.run("entity", "set", "east", "shop", "team")
	r.run("ingest", "east", "shop", "--id", "before-the-budget", "--usage", "tokens=40")
	r.run("budget", "set", "east", "shop", "tokens", "100", "--every", "month")
	r.run("budget", "set", "east", "shop", "tokens", "200", "--every", "month", "--keep")
	r.run("default", "set", "east", "teams", "--type", "team", "--budget", "requests=100/day", "--carry-over", "50", "--debt")
	r.run("policy", "set", "east", "saver", "--budget", "requests=1000/week", "--carry-over", "500")
	r.run("policy", "bind", "east", "saver", "shop", "--keep")
	for _, path := range []string{"", "/assignments", "/defaults", "/policies/saver"} {
		r.paths = append(r.paths, "/v1/accounts/east"+path)
	}
}

// fillUnknownEntities leaves an account that refuses unknown entities, and an embed token with the name of its user.
func (r *recorder) fillUnknownEntities() {
	r.run("account", "set", "east", "--refuse-unknown-entities")
	r.post("http://"+r.Nodes[r.via].Admin+"/v1/accounts/east/embeds", client.Embed{Entity: "shop", Permissions: []string{"assignment:read"}, UserName: "Jane Doe"})
}

// fillPeriods leaves a default's budget that began with usage within a customer, and a plan whose overage was reported.
func (r *recorder) fillPeriods() {
	var cluster client.Cluster
	if err := r.Get(r.via, "/v1/cluster", &cluster); err != nil {
		r.T.Fatal(err)
	}
	if cluster.Version < 12 {
		return
	}
	r.run("apply", "-f", r.input("seats.yaml", "entity_types: [{id: buyer_seat}]"))
	r.run("entity", "set", "east", "buyer", "team")
	r.run("entity", "set", "east", "buyer-ada", "buyer_seat", "--parent", "buyer")
	r.run("policy", "set", "east", "metered", "--allowance", "requests=10/year")
	r.run("entity", "plan", "east", "buyer", "metered", "--overage-limit", "50")
	r.run("ingest", "east", "buyer-ada", "--id", "before-the-default", "--usage", "requests=12")
	r.run("default", "set", "east", "buyers", "--type", "buyer_seat", "--under", "buyer", "--budget", "requests=30/year", "--backfill")
	r.paths = append(r.paths, "/v1/accounts/east/defaults/buyers")
	if cluster.Version < 13 {
		return
	}
	r.run("ingest", "east", "buyer-ada", "--id", "before-the-tag", "--usage", "requests=2", "--subject", "task=t1")
	r.run("default", "set", "east", "tasks", "--subject", "task", "--under", "buyer", "--budget", "requests=30/year")
	r.paths = append(r.paths, "/v1/accounts/east/defaults/tasks")
	r.run("credit", "grant", "east", "buyer", "100", "--id", "to-divide")
	r.run("budget", "set", "east", "buyer-ada", "requests", "20", "--every", "month", "--mode", "allocated", "--no-guarantee-allocations")
}

// fillOptOuts writes a policy that lifts an account's protections.
func (r *recorder) fillOptOuts() {
	r.run("policy", "set", "north", "backends", "--named-entities", "any", "--no-confine-objects")
	r.paths = append(r.paths, "/v1/accounts/north/policies/backends")
}

// fillObserving leaves both positions of the switch, a line with the tag would_refuse, and overage that was not charged.
func (r *recorder) fillObserving() {
	r.run("entity", "set", "east", "pilot", "team", "--observe")
	r.run("entity", "plan", "east", "pilot", "metered", "--overage-limit", "5")
	r.run("ingest", "east", "pilot", "--id", "observed", "--usage", "requests=40")
	r.run("entity", "set", "east", "pilot", "--enforce")
	r.run("entity", "set", "east", "shop", "--observe")
	r.paths = append(r.paths, "/v1/accounts/east/entities")
}
