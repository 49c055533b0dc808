package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/internal/durable"
)

// identityFile says which node and which cluster a data directory belongs to.
const identityFile = "node.json"

// identity is the content of identityFile. It is written before anything that depends on it.
type identity struct {
	fs  vfs.FS
	dir string

	mu       sync.Mutex
	v        identityFields
	isSealed bool // the file has a checksum
}

type identityFields struct {
	Node    string `json:"node"`
	Cluster string `json:"cluster,omitempty"` // once known
	// Promised is the founder to whose cluster this node has promised itself. A node promises once,
	// so that two clusters cannot both count on it.
	Promised string `json:"promised,omitempty"`
	// YieldedTo is the cluster for which this node has given up the one that it had founded. It starts no more.
	YieldedTo string `json:"yielded_to,omitempty"`

	// The rest tells nodes with one name apart; see membership_reused_name.go.
	Number lease.NodeNum            `json:"number,omitempty"`
	Joined logPosition              `json:"joined,omitzero"`  // if a removed node had this one's name
	Reused map[string]lease.NodeNum `json:"reused,omitempty"` // the latest number of each reused name; replaced, never changed
}

// openIdentity reads the data directory's identity, or gives it one. It refuses the directory of
// another node.
func openIdentity(fs vfs.FS, dir, node string) (*identity, error) {
	id := &identity{fs: fs, dir: dir}
	if err := durable.MakeDir(fs, dir); err != nil {
		return nil, fmt.Errorf("make the data directory: %w", err)
	}
	b, err := readFile(fs, filepath.Join(dir, identityFile))
	switch {
	case errors.Is(err, os.ErrNotExist):
		return id, id.update(func(v *identityFields) { v.Node = node })
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", identityFile, err)
	}
	if err := unsealJSON(filepath.Join(dir, identityFile), b, &id.v); err != nil {
		return nil, err
	}
	if id.v.Node != node {
		return nil, fmt.Errorf("data directory %s belongs to node %q: start with --node-id %s, or give %q another --data-dir", dir, id.v.Node, id.v.Node, node)
	}
	id.isSealed = bytes.Contains(b, []byte(sumField))
	return id, nil
}

// CheckOwner refuses the data directory of another node, as Open does, and changes nothing.
func CheckOwner(dir, node string) error {
	if _, err := os.Stat(filepath.Join(dir, identityFile)); err != nil {
		return nil
	}
	_, err := openIdentity(vfs.Default, dir, node)
	return err
}

// remembered returns what a data directory says of its node. A new one says nothing.
func remembered(fs vfs.FS, dir string) (v identityFields, _ error) {
	b, err := readFile(fs, filepath.Join(dir, identityFile))
	if errors.Is(err, os.ErrNotExist) {
		return v, nil
	}
	if err == nil {
		err = unsealJSON(identityFile, b, &v)
	}
	if err != nil {
		return v, fmt.Errorf("read %s in %s: %w", identityFile, dir, err)
	}
	return v, nil
}

// rememberedCluster returns the id of the cluster that a data directory belongs to, or "".
func rememberedCluster(fs vfs.FS, dir string) (string, error) {
	v, err := remembered(fs, dir)
	return v.Cluster, err
}

func (id *identity) get() identityFields {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.v
}

// update changes the identity durably.
func (id *identity) update(f func(*identityFields)) error {
	id.mu.Lock()
	defer id.mu.Unlock()
	v := id.v
	f(&v)
	if reflect.DeepEqual(v, id.v) {
		return nil
	}
	return id.write(v)
}

// seal adds the checksum to a file that was stored without one.
func (id *identity) seal() error {
	if id.isSealed {
		return nil
	}
	return id.write(id.v)
}

func (id *identity) write(v identityFields) error {
	b, err := sealJSON(v)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(id.fs, id.fs.PathJoin(id.dir, identityFile), b); err != nil {
		return fmt.Errorf("write %s: %w", identityFile, err)
	}
	id.v = v
	id.isSealed = true
	return nil
}

func readFile(fs vfs.FS, name string) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}
