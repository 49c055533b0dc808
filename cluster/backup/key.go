package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"
)

// NewKey writes a private key to a file that does not exist yet, and returns its public key.
func NewKey(path string) (public string, err error) {
	//lint:ignore SA1019 A post-quantum public key has 2,000 characters, and cannot share a backup with the keys that users have.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", key.Recipient(), key)
	return key.Recipient().String(), errors.Join(err, f.Sync(), f.Close())
}

// Recipients reads public keys. Its error repeats none, in case it is a private one.
func Recipients(keys []string) ([]age.Recipient, error) {
	//lint:ignore SA1019 The keys that users have are X25519.
	all, err := age.ParseRecipients(strings.NewReader(strings.Join(keys, "\n")))
	if err != nil {
		return nil, errors.New("give public keys, which begin with age1, such as the one that `bursar backups keygen` prints")
	}
	_, err = age.Encrypt(io.Discard, all...) // some kinds do not go together
	return all, err
}

// ageHeader begins every encrypted file.
const ageHeader = "age-encryption.org/"

// ErrNeedsKey is the error of an encrypted backup without a key.
var ErrNeedsKey = errors.New("the backup is encrypted. Give the private key with --backup-key-file")

// Decrypt returns the content of a backup, which may be unencrypted. keyFile may be empty. Damage is an
// error of the reader.
func Decrypt(r io.Reader, keyFile string) (io.Reader, error) {
	in := bufio.NewReader(r)
	if begins, _ := in.Peek(len(ageHeader)); string(begins) != ageHeader {
		return in, nil
	}
	if keyFile == "" {
		return nil, ErrNeedsKey
	}
	f, err := os.Open(keyFile)
	if err != nil {
		return nil, fmt.Errorf("--backup-key-file: %w", err)
	}
	defer f.Close()
	keys, err := age.ParseIdentities(f)
	if err != nil {
		return nil, fmt.Errorf("--backup-key-file %s has no private key; give the file that `bursar backups keygen` wrote", keyFile)
	}
	plain, err := age.Decrypt(in, keys...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return nil, fmt.Errorf("the backup is encrypted to a different key than the one in %s", keyFile)
	}
	return plain, err
}
