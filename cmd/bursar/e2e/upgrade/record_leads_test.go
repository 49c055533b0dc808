package upgrade

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// fillLeads leaves a moved key that a lead has paused and raised, a member whom the lead has removed, and an end date.
func (r *recorder) fillLeads() {
	ctx := r.T.Context()
	r.run("entity", "set", "north", "led", "team")
	lead, _ := r.join("lee@north.test", "team_lead=led")
	_, leaver := r.join("max@north.test", "member=led")
	var key client.Key
	if err := json.Unmarshal([]byte(r.run("key", "create", "north", "north", "looping", "--budget", "requests=5/never", "-o", "json")), &key); err != nil {
		r.T.Fatal(err)
	}
	r.run("key", "move", "north", key.ID, "led")
	r.run("member", "end-date", "north", "lee@north.test", "--at", "2099-01-01")
	if r.has("member", "revoke-keys") {
		r.fillKeyLife(key.ID)
		r.fillBookings()
	}
	if r.has("cluster", "resume-periods") {
		r.run("role", "set", "north", "books", "--tier", "account", "--allow", "ledger:book")
		r.run("member", "invite", "north", "tam@north.test", "--role", "project_admin=led", "--role", "bookkeeper")
		r.fillKeyWithoutRole()
	}
	if strings.Contains(r.help("token", "create"), "--all-accounts") {
		r.fillReceivers()
	}
	_, notPaused := lead.DisableKey(ctx, "north", key.ID)
	_, notRaised := lead.Raise(ctx, "north", key.Budgets[0].Assignment, client.Raise{Amount: 1, Until: new(key.CreatedAt.AddDate(70, 0, 0))})
	if err := errors.Join(notPaused, notRaised, lead.RemoveMember(ctx, "north", leaver)); err != nil {
		r.T.Fatal(err)
	}
}

// fillReceivers leaves a channel and a sink that record their author, who is also the channel's reader.
func (r *recorder) fillReceivers() {
	ota, _ := r.join("ota@north.test", "owner")
	channel := client.Channel{ID: "authored", Type: "email", To: []string{"ota@north.test"}, Status: "disabled"}
	_, noChannel := ota.PutChannel(r.T.Context(), "north", channel)
	_, noSink := ota.PutSink(r.T.Context(), "north", client.Sink{ID: "authored", Type: "http", URL: "https://logs.test/", Entity: new("led")})
	if err := errors.Join(noChannel, noSink); err != nil {
		r.T.Fatal(err)
	}
}

// fillKeyWithoutRole leaves an own key whose owner has lost their role.
func (r *recorder) fillKeyWithoutRole() {
	ned, id := r.join("ned@north.test", "member=led")
	if _, err := ned.CreateKey(r.T.Context(), "north", client.Key{Name: "left", Entity: "led"}); err != nil {
		r.T.Fatal(err)
	}
	r.run("member", "roles", "north", id, "--none")
}

// fillKeyLife leaves an approval limit for keys, a delegated key, a limit on the life of keys, and a role that ends.
func (r *recorder) fillKeyLife(key string) {
	r.run("default", "set", "north", "led-keys", "--type", "key", "--under", "led",
		"--budget", "requests=5/never", "--approval-limit", "requests=2")
	r.run("key", "set", "north", key, "--leads-may-rotate")
	r.run("policy", "set", "north", "key-life", "--max-key-days", "90")
	r.run("member", "invite", "north", "lee@north.test", "--role", "member=led", "--ends-at", "2098-01-01")
	r.run("member", "revoke-keys", "north", "max@north.test")
}

// fillBookings leaves a revised bill, a login, a reversed move, and a refund beyond what a budget has used.
func (r *recorder) fillBookings() {
	file, day := filepath.Join(r.T.TempDir(), "bill.csv"), time.Now().AddDate(0, 0, -2)
	from, to := day.Format(time.DateOnly), day.AddDate(0, 0, 1).Format(time.DateOnly)
	r.run("entity", "set", "north", "refunded", "team")
	r.run("budget", "set", "north", "refunded", "usd", "5", "--every", "never")
	for _, dollars := range []string{"0.02", "0.01"} {
		if err := os.WriteFile(file, []byte("user_email,total_net_spend_usd\nmaxi,"+dollars), 0o600); err != nil {
			r.T.Fatal(err)
		}
		r.run("cost-report", "import", "claude", file, "--account", "north", "--report", "seats", "--from", from, "--to", to,
			"--login", "maxi=max@north.test")
	}
	r.run("cost-report", "import", "fees", file, "--account", "north", "--from", from, "--to", to,
		"--map", "member=user_email,cost=total_net_spend_usd", "--exempt")
	entry := []string{"ledger", "book", "north", "--provider", "seats", "--reason", "Outage", "--entity", "refunded"}
	r.run(append(entry, "--amount", "-0.01")...)
	r.run(append(entry, "--amount", "0.01", "--from-entity", "led", "--id", "move")...)
	r.run("ledger", "reverse", "north", "move")
}

// join invites a member, and returns their session and their id.
func (r *recorder) join(email, role string) (*client.Admin, string) {
	return r.joinAccount("north", email, role)
}

// joinAccount is join for any account, and for several roles.
func (r *recorder) joinAccount(account, email string, roles ...string) (*client.Admin, string) {
	invite := []string{"member", "invite", account, email, "-o", "json"}
	for _, role := range roles {
		invite = append(invite, "--role", role)
	}
	var member client.Member
	if err := json.Unmarshal([]byte(r.run(invite...)), &member); err != nil {
		r.T.Fatal(err)
	}
	link := member.Invitation.Link
	acceptance := client.Acceptance{Token: link[strings.LastIndex(link, "/")+1:], Password: recordedPerson.Password}
	session, _, err := acceptance.Accept(r.T.Context(), []string{"http://" + r.Nodes[r.via].Admin})
	if err != nil {
		r.T.Fatal(err)
	}
	r.T.Cleanup(func() { session.Close() })
	return session, member.ID
}
