package enforcer

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func withPseudonyms(account string) fsm.PutAccount {
	return fsm.PutAccount{ID: account, Name: account, Pseudonymize: &fsm.Pseudonymize{Subjects: []string{"member", "end_user"}}}
}

func TestALineWithPseudonymsConfirmsNoGuessAndStillKnowsItsCopies(t *testing.T) {
	t.Parallel()
	body := func(user string, tokens int) string {
		return fmt.Sprintf(`"subjects":{"end_user":%q},"usage":{"tokens":%d}`, user, tokens)
	}
	n, other := pricedNode(t, schema.LatestVersion), pricedNode(t, schema.LatestVersion)
	n.record("before", body("u-17", 1))
	n.commit(withPseudonyms("acme"))
	other.commit(withPseudonyms("acme"))
	if ours, theirs := n.record("e", body("u-17", 1)), other.record("e", body("u-18", 1)); ours.Event.Hash != theirs.Event.Hash {
		t.Errorf("the line's hash depends on the end user: %x and %x", ours.Event.Hash, theirs.Event.Hash)
	}
	n.commit(fsm.Erase{Account: "acme", ID: "ers_1", Subject: "end_user:u-17"})
	for _, id := range []string{"before", "e"} {
		if a := n.post("/v1/ingest", events(event(id, ","+body("u-17", 1)))); a.json["duplicates"] != 1.0 {
			t.Errorf("a copy of %s: %s", id, a.text)
		}
		if a := n.post("/v1/ingest", events(event(id, ","+body("u-17", 2)))); len(a.json["rejected"].([]any)) != 1 {
			t.Errorf("%s with other usage: %s", id, a.text)
		}
	}
	if again := n.m.Names("acme").Pseudonym("end_user", "u-17"); again != "" {
		t.Errorf("a copy has brought the name back as %s", again)
	}
	n.verified()
}

func TestALateEventInheritsTheNameBehindAPseudonym(t *testing.T) {
	t.Parallel()
	n := pricedNode(t, schema.LatestVersion)
	n.commit(withPseudonyms("acme"))
	id := n.checkOf(`"subjects":{"end_user":"u-17"},` + fmt.Sprintf(reserveSmall, "e")).json["reservation"].(string)
	n.expire(id, "e")
	n.post("/v1/ingest", lateEvent("e", id, `"entities":["alice"],"usage":{"input_tokens":4}`))
	if got := string(n.line("e-late").Event.Subjects); got != "end_user:~1\n" {
		t.Errorf("the late event has %q, want the pseudonym of the expired one", got)
	}
}

// BenchmarkPseudonyms reports the processor time of an event, from its JSON to its line, in an account with pseudonyms
// against one without. Each event has one of 1,000 members and one of 10,000 end users. The accounts take turns.
//
//	go test ./enforcer -run '^$' -bench Pseudonyms -benchtime 60x -count 3
func BenchmarkPseudonyms(b *testing.B) {
	const batch, batches = 500, 8
	n := newSoloNode(b)
	defer n.stop()
	accounts := [2]string{"real-names", "pseudonyms"} // of one length, because every key has the account
	n.commit(fsm.PutAccount{ID: accounts[0], Name: accounts[0]})
	n.commit(withPseudonyms(accounts[1]))
	rng, sent := rand.New(rand.NewPCG(1, 1)), 0
	var spent [2]time.Duration
	for b.Loop() {
		for _, i := range rng.Perm(len(accounts)) { // or flushes and compactions could fall into the same turn each time
			account := accounts[i]
			bodies := make([]string, batches)
			for j := range bodies {
				list := make([]string, batch)
				for k := range list {
					sent++
					list[k] = fmt.Sprintf(`{"id":"e%d","account":%q,"entities":[%[2]q],"member":"person%d@example.com","subjects":{"end_user":"customer-%d"},"usage":{"tokens":50}}`,
						sent, account, rng.IntN(1000), rng.IntN(10_000))
				}
				bodies[j] = events(list...)
			}
			began := processorTime()
			for _, body := range bodies {
				if a := n.post("/v1/ingest", body); a.json["accepted"] != float64(batch) {
					b.Fatal(a.text)
				}
			}
			mustDo(b, n.m.Commit())
			spent[i] += processorTime() - began
		}
	}
	b.ReportMetric(float64(spent[0])/float64(sent/2), "cpu-ns/event")
	b.ReportMetric(float64(spent[1])/float64(spent[0]), "with/without")
}
