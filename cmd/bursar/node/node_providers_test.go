package node

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// changing has the providers and sinks of a file that changes.
type changing struct {
	gateway.Fixed
	sinks []export.Sink
}

func (c *changing) Providers(string) []gateway.Provider { return c.Fixed }
func (c *changing) Sinks(string) []export.Sink          { return c.sinks }

func TestProvidersOfTheCommandLineChangeAtOnce(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: log, Modules: map[uint8]fsm.Module{stored.ID: stored.New()}})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	file := &changing{}
	r := &ReplicatedProviders{Machine: m, Vault: admin.NewVault(m, nil), Also: file, Log: log}
	for _, credential := range []string{"first", "second"} {
		file.Fixed, file.sinks = gateway.Fixed{{ID: "p", Credential: credential}}, []export.Sink{{ID: credential}}
		if all := r.Providers("acme"); len(all) != 1 || all[0].Credential != credential {
			t.Errorf("with the %s credential in the file: %+v", credential, all)
		}
		if all := r.Sinks("acme"); len(all) != 1 || all[0].ID != credential {
			t.Errorf("with the %s sink in the file: %+v", credential, all)
		}
	}
}

func TestACallCountsForEverythingAboveItsKey(t *testing.T) {
	m, err := fsm.Open("state", fsm.Options{FS: vfs.NewMem(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for i, body := range []fsm.Body{
		fsm.PutEntityTypes{Items: []schema.EntityType{{ID: "team"}, {ID: "user"}}},
		fsm.PutAccount{ID: "acme", Name: "Acme"},
		fsm.PutEntities{Account: "acme", Items: []schema.Entity{{ID: "eng", Type: "team"}, {ID: "alice", Type: "user", Parent: "eng"}}},
	} {
		data, err := fsm.Encode(&fsm.Command{ID: fmt.Sprintf("%026d", i), At: 1, Leader: 1, Body: body})
		if err != nil {
			t.Fatal(err)
		}
		if out, err := m.Apply([]fsm.Entry{{Index: uint64(i + 1), Term: 1, Data: data}}); err != nil || out[0].Err != nil {
			t.Fatal(err, out)
		}
	}
	got := (&ReplicatedProviders{Machine: m}).Chain("acme", []string{"alice", "unknown"})
	if want := []string{"alice", "eng", "acme", "unknown"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
