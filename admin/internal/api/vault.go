package api

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	sealed "github.com/bursar-dev/bursar/fsm/vault"
	"github.com/bursar-dev/bursar/internal/vault"
)

// Vault encrypts and decrypts the cluster's secrets on one node. The replicated state has the keyset,
// wrapped, and the node has the master key. It is safe for concurrent use.
type Vault struct {
	machine *fsm.Machine
	master  *vault.MasterKey // nil: this node has none

	mu      sync.Mutex
	version uint64 // of keyset
	keyset  *vault.Keyset
}

// NewVault returns the vault of a node. master is nil if the node has no master key.
func NewVault(machine *fsm.Machine, master *vault.MasterKey) *Vault {
	return &Vault{machine: machine, master: master}
}

var errNoMasterKey = errors.New("the cluster has encrypted secrets, and this node has no master key: give it the file that the other nodes have")

// HasMasterKey reports whether this node can encrypt secrets. v may be nil.
func (v *Vault) HasMasterKey() bool { return v != nil && v.master != nil }

// Check returns why this node cannot read the cluster's secrets, or nil. A cluster without secrets can
// always be read.
func (v *Vault) Check() error {
	_, _, err := v.open()
	return err
}

// open returns the cluster's present keyset, and its version; nil and 0 if there is none yet.
func (v *Vault) open() (*vault.Keyset, uint64, error) {
	var k *sealed.Keyset
	cluster := ""
	v.machine.View(func(w *fsm.View) {
		k = sealed.Of(w)
		set, _ := w.Settings()
		cluster = set.ClusterID
	})
	if k == nil {
		return nil, 0, nil
	}
	if v.master == nil {
		return nil, 0, errNoMasterKey
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.version == k.Version {
		return v.keyset, v.version, nil
	}
	keyset, err := v.master.Open(k.Wrapped, cmp.Or(k.Cluster, cluster))
	if err == nil {
		v.keyset, v.version = keyset, k.Version
	}
	return keyset, k.Version, err
}

// Open decrypts a secret that was sealed for an account, empty for the whole cluster, and a field.
func (v *Vault) Open(secret []byte, account, field string) (string, error) {
	if len(secret) == 0 {
		return "", nil
	}
	if fsm.IsDiscarded(secret) {
		return "", vault.ErrDiscarded
	}
	k, _, err := v.open()
	if err != nil {
		return "", err
	}
	if k == nil {
		return "", vault.ErrSecret
	}
	return k.Open(secret, account, field)
}

// Seal encrypts a secret for the log. The first secret of a cluster makes its keyset.
func (a *API) Seal(ctx context.Context, secret, account, field string) ([]byte, error) {
	if !a.vault.HasMasterKey() {
		return nil, StartedWithout("master-key-file",
			"This node has no master key to encrypt the secret with. Ask your operator to start it with --master-key-file, or use a node that has one.")
	}
	k, _, err := a.vault.open()
	if err == nil && k == nil {
		k, err = a.newKeyset(ctx, nil, 0)
	}
	if err != nil {
		return nil, err
	}
	return k.Seal(secret, account, field)
}

// newKeyset makes the cluster's keyset, or gives the present one another key to encrypt with.
func (a *API) newKeyset(ctx context.Context, now *vault.Keyset, version uint64) (k *vault.Keyset, err error) {
	if now != nil {
		k, err = now.Rotated()
	} else {
		cluster := ""
		a.machine.View(func(v *fsm.View) {
			set, _ := v.Settings()
			cluster = set.ClusterID
		})
		k, err = vault.New(cluster)
	}
	if err != nil {
		return nil, err
	}
	wrapped, err := a.vault.master.Wrap(k)
	if err != nil {
		return nil, err
	}
	err = a.Propose(apartFromEdit(ctx), sealed.Put(sealed.Keyset{Version: version + 1, Wrapped: wrapped, Cluster: k.Cluster()}))
	var rejected *schema.Error
	if errors.As(err, &rejected) && rejected.Code == schema.CodeConflict { // another node was first
		if err = a.Barrier(ctx); err == nil { // this node's replica may not have the other's keyset yet
			k, _, err = a.vault.open()
		}
	}
	return k, err
}

// RotateKeyset gives the cluster another key to encrypt secrets with. Stored secrets stay readable.
func (a *API) RotateKeyset(ctx context.Context) error {
	if !a.vault.HasMasterKey() {
		return StartedWithout("master-key-file", "This node has no master key. Use a node that has one.")
	}
	k, version, err := a.vault.open()
	if err == nil {
		_, err = a.newKeyset(ctx, k, version)
	}
	return err
}
