package upgrade

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func readEvents(t *testing.T, dir string) (events []client.Event) {
	for line := range bytes.Lines(readFile(t, filepath.Join(dir, "events.ndjson"))) {
		var e client.Event
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatal(err)
		}
		events = append(events, e)
	}
	if len(events) != recordedEvents {
		t.Fatalf("%d events are recorded, want %d", len(events), recordedEvents)
	}
	return events
}

// resendEvents checks that no recorded event counts again: it is a duplicate until it is too old to be sent.
func resendEvents(c *e2e.Cluster, dir string) {
	events, n := readEvents(c.T, dir), c.Nodes[0]
	countTooOld := func() (count int) {
		for _, e := range events {
			if time.Since(e.At) > schema.MaxPast {
				count++
			}
		}
		return count
	}
	least := countTooOld()
	code, said := c.Command("ingest", "--endpoint", "http://"+n.HTTP, "--admin", "http://"+n.Admin, "-f", filepath.Join(dir, "events.ndjson"))
	most := countTooOld()

	tooOld := strings.Count(said, ": invalid_time: ")
	summary := fmt.Sprintf("accepted: 0, duplicates: %d, rejected: %d", recordedEvents-tooOld, tooOld)
	exitsRightly := (code == e2e.ExitDone) == (tooOld == 0)
	if tooOld < least || tooOld > most || !strings.Contains(said, summary) || !exitsRightly {
		c.T.Errorf("old events were sent again, %d of them too old: exit code %d\n%s", least, code, said)
	}
}

// eventsKeepTheirHashes checks what makes a resent event a duplicate, also once the recorded ones are too old to be sent.
func eventsKeepTheirHashes(t *testing.T, recorded *fsm.Machine, dir string) {
	release := filepath.Base(filepath.Dir(dir))
	hasPseudonyms := slices.Index(recordings, release) > slices.Index(recordings, "18e267ff") // they are a new account's default
	for _, e := range readEvents(t, dir) {
		sent := schema.Event{Account: e.Account, ID: e.ID, Entities: e.Entities, Model: e.Model, Member: e.Member, At: e.At.UnixMilli(), Metadata: e.Metadata}
		for _, capability := range slices.Sorted(maps.Keys(e.Usage)) {
			sent.Usage = append(sent.Usage, schema.Quantity{Capability: capability, Amount: e.Usage[capability]})
		}
		stored, _, found, err := recorded.Event(e.Account, e.ID)
		hash := enforcer.CanonicalHash(&sent, true)
		if hasPseudonyms {
			sent.Member = ""
			hash = schema.SplitBodyHash([32]byte{}, enforcer.CanonicalHash(&sent, true)) // a line keeps only the part without names
		}
		if err != nil || !found || hash != stored {
			t.Fatalf("event %s has the hash %x, and the release stored %x: %v", e.ID, hash, stored, err)
		}
	}
}
