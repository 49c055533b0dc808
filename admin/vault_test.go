package admin

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	sealed "github.com/bursar-dev/bursar/fsm/vault"
	"github.com/bursar-dev/bursar/internal/vault"
)

// behind is a cluster in which another node has just made the keyset, and this node's replica learns of it by a barrier only.
type behind struct {
	*admintest.FakeCluster
	keyset fsm.Body
}

func (b behind) Propose(context.Context, schema.Actor, fsm.Body) (uint64, error) {
	return 0, &schema.Error{Code: schema.CodeConflict}
}

func (b behind) Barrier(context.Context) (uint64, error) {
	return b.Apply(schema.Actor{Type: "node", ID: "n2"}, b.keyset)
}

func TestTwoNodesThatSealTheFirstSecretAtOnceShareAKeyset(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(path, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(path)
	if err != nil {
		t.Fatal(err)
	}
	p := admintest.NewPlane(t)
	keyset, err := vault.New("test")
	if err != nil {
		t.Fatal(err)
	}
	wrapped, err := master.Wrap(keyset)
	if err != nil {
		t.Fatal(err)
	}
	a := api.New(api.Config{
		Cluster: behind{p.Cluster, sealed.Put(sealed.Keyset{Version: 1, Wrapped: wrapped, Cluster: "test"})}, Machine: p.Machine, Vault: api.NewVault(p.Machine, master),
	})
	secret, err := a.Seal(api.AsActor(t.Context(), schema.Actor{}), "sk-1", "acme", "field")
	if err != nil {
		t.Fatal(err)
	}
	if text, err := keyset.Open(secret, "acme", "field"); err != nil || text != "sk-1" {
		t.Errorf("the other node reads %q, %v", text, err)
	}
}

// A cluster that is restored from a backup has another id, and the same secrets.
func TestARestoredClusterReadsItsSecrets(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "master")
	if err := os.WriteFile(path, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(path)
	if err != nil {
		t.Fatal(err)
	}
	p := admintest.NewPlane(t)
	a := api.New(api.Config{Cluster: p.Cluster, Machine: p.Machine, Vault: api.NewVault(p.Machine, master)})
	ctx := api.AsActor(t.Context(), schema.Actor{})
	secret, err := a.Seal(ctx, "sk-1", "acme", "field")
	if err != nil {
		t.Fatal(err)
	}
	p.Apply(fsm.Restore{ClusterID: "another", Node: "n9"})
	v := api.NewVault(p.Machine, master)
	if text, err := v.Open(secret, "acme", "field"); err != nil || text != "sk-1" {
		t.Errorf("read %q, %v", text, err)
	}
	a = api.New(api.Config{Cluster: p.Cluster, Machine: p.Machine, Vault: v})
	if secret, err = a.Seal(ctx, "sk-2", "acme", "field"); err != nil {
		t.Fatal(err)
	}
	if text, err := v.Open(secret, "acme", "field"); err != nil || text != "sk-2" {
		t.Errorf("what was sealed since: %q, %v", text, err)
	}
}
