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

// Rows stands for the account in the files of sealed rows (rows.go), which belong to no one account.
const Rows = ""

// File identifies a segment and its content.
type File struct {
	Account string   `msgpack:"a"`
	From    uint64   `msgpack:"f"` // the first line
	Through uint64   `msgpack:"t"` // the last line
	Bytes   int64    `msgpack:"b"`
	Hash    [32]byte `msgpack:"h"` // SHA-256 of the file

	IndexBytes int64    `msgpack:"i,omitempty"`
	IndexHash  [32]byte `msgpack:"j"`
	IsIndex    bool     `msgpack:"x,omitempty"` // see Index
}

// Index identifies the copy of a segment's index, which is fetched and deleted like a segment. It is nil
// if the file has no index.
func (f *File) Index() *File {
	if f.IndexBytes == 0 {
		return nil
	}
	return &File{Account: f.Account, From: f.From, Through: f.Through, Bytes: f.IndexBytes, Hash: f.IndexHash, IsIndex: true}
}

// Lines returns how many lines, or rows, the segment has.
func (f *File) Lines() uint64 { return f.Through - f.From + 1 }

// Name returns the file's path in a directory or an archive, with a slash.
func (f *File) Name() string { return Folder(f.Account) + "/" + f.base() }

func (f *File) base() string {
	return fmt.Sprintf("%020d-%020d-%x%s", f.From, f.Through, f.Hash[:8], f.suffix())
}

func (f *File) suffix() string {
	switch {
	case f.IsIndex:
		return indexSuffix
	case f.Account == Rows:
		return rowsSuffix
	}
	return Suffix
}

// Content says what the file has, for a message.
func (f *File) Content() string {
	if f.Account == Rows {
		return "old sums or audit entries"
	}
	return fmt.Sprintf("ledger lines %d to %d", f.From, f.Through)
}

// Names returns the names of files.
func Names(files []File) (names []string) {
	for i := range files {
		names = append(names, files[i].Name())
	}
	return names
}

// Describe counts files and names the first few, for a message.
func Describe(files []File) string {
	const named = 5
	switch names := strings.Join(Names(files[:min(len(files), named)]), ", "); {
	case len(files) == 1:
		return "the segment " + names
	case len(files) > named:
		return fmt.Sprintf("%d segments: %s and %d more", len(files), names, len(files)-named)
	default:
		return fmt.Sprintf("%d segments: %s", len(files), names)
	}
}

// Folder returns the name of the folder with an account's segments. That is the account's ID if it is safe on
// every file system and in a URL; otherwise a hash keeps accounts apart.
func Folder(account string) string {
	if account == Rows {
		return "state.rows"
	}
	safe := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' || r == '_' {
			return r
		}
		return '_'
	}, strings.ToLower(account))
	if safe == account {
		return account
	}
	hash := sha256.Sum256([]byte(account))
	return fmt.Sprintf("%s.%x", safe+"_", hash[:12])
}

// Range returns the lines of the segment that a name without a folder belongs to. ok is false of other names.
func Range(base string) (from, through uint64, ok bool) {
	_, err := fmt.Sscanf(base, "%20d-%20d-", &from, &through)
	return from, through, err == nil && (strings.HasSuffix(base, Suffix) || strings.HasSuffix(base, indexSuffix) || strings.HasSuffix(base, rowsSuffix))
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
	return fmt.Sprintf("%s cannot be read: segment %s: %v", e.File.Content(), e.File.Name(), e.Err)
}

func (e *UnavailableError) Unwrap() error { return e.Err }
