package segment

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Suffix ends the name of a segment's file.
const Suffix = ".parquet"

// File identifies a segment and its content.
type File struct {
	Account string   `msgpack:"a"`
	From    uint64   `msgpack:"f"` // the first line
	Through uint64   `msgpack:"t"` // the last line
	Bytes   int64    `msgpack:"b"`
	Hash    [32]byte `msgpack:"h"` // SHA-256 of the file
}

// Name returns the file's path in a directory or an archive, with a slash.
func (f *File) Name() string { return Folder(f.Account) + "/" + f.base() }

func (f *File) base() string {
	return fmt.Sprintf("%020d-%020d-%x%s", f.From, f.Through, f.Hash[:8], Suffix)
}

// Folder returns the name of the folder with an account's segments. That is the account's ID if it is safe on
// every file system and in a URL; otherwise a hash keeps accounts apart.
func Folder(account string) string {
	safe := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '_' {
			return r
		}
		return '_'
	}, strings.ToLower(account))
	if safe == account && account != "" {
		return account
	}
	hash := sha256.Sum256([]byte(account))
	return fmt.Sprintf("%s.%x", safe+"_", hash[:12])
}

// Range returns the lines of the segment that a name without a folder belongs to. ok is false of other names.
func Range(base string) (from, through uint64, ok bool) {
	_, err := fmt.Sscanf(base, "%20d-%20d-", &from, &through)
	return from, through, err == nil && (strings.HasSuffix(base, Suffix) || strings.HasSuffix(base, indexSuffix))
}

// copyBytes is how much of a file is read at once.
const copyBytes = 1 << 20

// ErrDamaged is wrapped by the error of bytes that are not the file's.
var ErrDamaged = errors.New("its content does not match its hash")

// Copy copies the file's bytes from r, reads no further, and fails unless they have its hash.
func (f *File) Copy(w io.Writer, r io.Reader) error {
	hash := sha256.New()
	switch n, err := io.CopyBuffer(io.MultiWriter(hash, w), io.LimitReader(r, f.Bytes), make([]byte, min(max(f.Bytes, 1), copyBytes))); {
	case err != nil:
		return err
	case n < f.Bytes:
		return fmt.Errorf("%w: it ends after %d of %d bytes", ErrDamaged, n, f.Bytes)
	case [32]byte(hash.Sum(nil)) != f.Hash:
		return ErrDamaged
	}
	return nil
}

// UnavailableError says that this node has no sound copy of a segment, and could not get one.
type UnavailableError struct {
	File File
	Err  error
}

func (e *UnavailableError) Error() string {
	return fmt.Sprintf("ledger lines %d to %d cannot be read: segment %s: %v", e.File.From, e.File.Through, e.File.Name(), e.Err)
}

func (e *UnavailableError) Unwrap() error { return e.Err }
