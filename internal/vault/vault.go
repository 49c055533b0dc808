package vault

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/tink-crypto/tink-go/v2/aead"
	"github.com/tink-crypto/tink-go/v2/aead/subtle"
	"github.com/tink-crypto/tink-go/v2/keyset"
	"github.com/tink-crypto/tink-go/v2/tink"
)

// MasterKeyBytes is the length of a master key.
const MasterKeyBytes = 32

// Errors of Open and of Keyset.Open.
var (
	ErrMasterKey = errors.New("the master key is not the one that the secrets were encrypted with")
	ErrSecret    = errors.New("the secret cannot be decrypted: it is damaged, or was made for another place")
	// ErrDiscarded stands for a secret that was given up with its master key.
	ErrDiscarded = errors.New("its secret was discarded when the cluster was restored, and must be entered again")
)

// MasterKey wraps keysets. Its file may have two keys while the master key is being changed: keysets are
// wrapped under the first, and either opens them. The file is read again when a keyset is wrapped, and
// when one does not open, so a change needs no restart. It is safe for concurrent use.
type MasterKey struct {
	path string
	mu   sync.Mutex
	keys []tink.AEAD
}

// ReadMasterKey reads the file of a master key, which is 32 random bytes and nothing else, or two such
// keys.
func ReadMasterKey(path string) (*MasterKey, error) {
	m := &MasterKey{path: path}
	_, err := m.read()
	return m, err
}

// read reads the file again and returns its keys.
func (m *MasterKey) read() ([]tink.AEAD, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	file, err := os.Open(m.path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, 2*MasterKeyBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) != MasterKeyBytes && len(text) != 2*MasterKeyBytes {
		return nil, fmt.Errorf("%s is not a master key, which is exactly %d bytes, or two keys while it is changed: make one with head -c %d /dev/urandom > FILE", m.path, MasterKeyBytes, MasterKeyBytes)
	}
	var keys []tink.AEAD
	for key := range slices.Chunk(text, MasterKeyBytes) {
		a, err := subtle.NewAESGCM(key)
		if err != nil {
			return nil, err
		}
		keys = append(keys, a)
	}
	m.keys = keys
	return keys, nil
}

func (m *MasterKey) present() []tink.AEAD {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.keys
}

// NewMasterKey returns the bytes of a new master key, for a file.
func NewMasterKey() []byte {
	key := make([]byte, MasterKeyBytes)
	rand.Read(key) // never fails: crypto/rand aborts the process instead
	return key
}

// Keyset seals and opens secrets of one cluster. It is safe for concurrent use.
type Keyset struct {
	handle  *keyset.Handle
	aead    tink.AEAD
	cluster string
}

// New makes a keyset for a cluster.
func New(cluster string) (*Keyset, error) {
	h, err := keyset.NewHandle(aead.AES256GCMKeyTemplate())
	if err != nil {
		return nil, err
	}
	return of(h, cluster)
}

// Cluster returns the cluster that the keyset was made for.
func (k *Keyset) Cluster() string { return k.cluster }

func of(h *keyset.Handle, cluster string) (*Keyset, error) {
	a, err := aead.New(h)
	if err != nil {
		return nil, err
	}
	return &Keyset{h, a, cluster}, nil
}

// Rotated returns the keyset with another key, under which secrets are sealed from now on. Those that
// were sealed before still open.
func (k *Keyset) Rotated() (*Keyset, error) {
	m := keyset.NewManagerFromHandle(k.handle)
	id, err := m.Add(aead.AES256GCMKeyTemplate())
	if err == nil {
		err = m.SetPrimary(id)
	}
	if err != nil {
		return nil, err
	}
	h, err := m.Handle()
	if err != nil {
		return nil, err
	}
	return of(h, k.cluster)
}

// Wrap encrypts the keyset under the master key that the file has now.
func (m *MasterKey) Wrap(k *Keyset) ([]byte, error) {
	keys, err := m.read()
	if err != nil {
		return nil, err
	}
	var wrapped bytes.Buffer
	err = k.handle.WriteWithAssociatedData(keyset.NewBinaryWriter(&wrapped), keys[0], []byte(k.cluster))
	return wrapped.Bytes(), err
}

// Open returns the keyset of a cluster that Wrap has encrypted. Errors: ErrMasterKey.
func (m *MasterKey) Open(wrapped []byte, cluster string) (*Keyset, error) {
	if k, err := open(m.present(), wrapped, cluster); !errors.Is(err, ErrMasterKey) {
		return k, err
	}
	keys, err := m.read()
	if err != nil {
		return nil, fmt.Errorf("%w, and its file cannot be read: %w", ErrMasterKey, err)
	}
	return open(keys, wrapped, cluster)
}

func open(keys []tink.AEAD, wrapped []byte, cluster string) (*Keyset, error) {
	for _, key := range keys {
		h, err := keyset.ReadWithAssociatedData(keyset.NewBinaryReader(bytes.NewReader(wrapped)), key, []byte(cluster))
		if err == nil {
			return of(h, cluster)
		}
	}
	return nil, ErrMasterKey
}

// Seal encrypts a secret for a place: an account, empty for the whole cluster, and a field.
func (k *Keyset) Seal(secret, account, field string) ([]byte, error) {
	return k.aead.Encrypt([]byte(secret), k.place(account, field))
}

// Open decrypts what Seal has encrypted for the same place. Errors: ErrSecret.
func (k *Keyset) Open(sealed []byte, account, field string) (string, error) {
	secret, err := k.aead.Decrypt(sealed, k.place(account, field))
	if err != nil {
		return "", ErrSecret
	}
	return string(secret), nil
}

// place is the data that a secret is bound to. No account's id and no cluster's has a NUL.
func (k *Keyset) place(account, field string) []byte {
	return []byte(k.cluster + "\x00" + account + "\x00" + field)
}
