package archive

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// The ledger's segments never change, so all backups in a store share one copy of each:
//
//	bursar-20260301T120000.000Z-k3q7.age        the state
//	bursar-20260301T120000.000Z-k3q7.segments   the names of its segments, one a line; not encrypted
//	segments-5be1c0a2/9f2c….age                 a segment, under its SHA-256, in the folder of the keys that it is encrypted to
//
// The decrypted state and segments, one after the other, are a backup like that of `bursar backup`.
//
// A list is written before its segments, and they before the backup has its name. A segment is deleted only with
// the last list that names it.

const (
	listSuffix   = ".segments"
	maxListBytes = 1 << 30
)

var segmentForm = regexp.MustCompile(`^segments-[0-9a-f]{8}/[0-9a-f]{64}\.age$`)

func listOf(backup string) string { return strings.TrimSuffix(backup, ".age") + listSuffix }

// segmentFolder differs after a change of keys, so that the old key is not needed for new backups.
func (j *Job) segmentFolder() string {
	var keys []string
	for _, r := range j.Recipients {
		keys = append(keys, fmt.Sprint(r))
	}
	slices.Sort(keys)
	hash := sha256.Sum256([]byte(strings.Join(keys, "\n")))
	return fmt.Sprintf("segments-%x/", hash[:4])
}

// storeSegments stores a backup's list, and those of its segments that the store lacks.
func (j *Job) storeSegments(ctx context.Context, backup string, files []segment.File) error {
	if len(files) == 0 {
		return nil
	}
	folder, names := j.segmentFolder(), make([]string, len(files))
	for i := range files {
		names[i] = fmt.Sprintf("%s%x.age", folder, files[i].Hash)
	}
	err := j.Store.Put(ctx, listOf(backup), func(w io.Writer) error {
		_, err := io.WriteString(w, strings.Join(names, "\n")+"\n")
		return err
	})
	if err != nil {
		return err
	}
	stored := map[string]bool{}
	if err := j.Store.Files(ctx, folder, func(name string, _ int64) { stored[name] = true }); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for i, name := range names {
		if stored[name] {
			continue
		}
		if err := j.storeSegment(ctx, name, &files[i]); err != nil {
			return fmt.Errorf("segment %s: %w", files[i].Name(), err)
		}
	}
	return nil
}

func (j *Job) storeSegment(ctx context.Context, name string, f *segment.File) error {
	r, err := j.Segment(ctx, f.Account, f.Through)
	if err != nil {
		return err
	}
	defer r.Close()
	return j.Store.Put(ctx, name, func(w io.Writer) error {
		sealed, err := age.Encrypt(w, j.Recipients...)
		if err != nil {
			return err
		}
		return errors.Join(fsm.CompressSegment(sealed, f, r), sealed.Close())
	})
}

// readList returns the names of a backup's segments. A backup without a list has none.
func readList(ctx context.Context, s Store, list string) ([]string, error) {
	r, err := s.Get(ctx, list)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer r.Close()
	text, err := io.ReadAll(io.LimitReader(r, maxListBytes))
	names := strings.Fields(string(text))
	if err == nil && slices.ContainsFunc(names, func(name string) bool { return !segmentForm.MatchString(name) }) {
		err = fmt.Errorf("%s is not a list of segments", s.Location(list))
	}
	return names, err
}

// pruneSegments deletes the lists of backups that are gone, with the segments that no other list names. The list of a
// backup that may still be under way stays.
func (j *Job) pruneSegments(ctx context.Context, deleted []Backup) error {
	files := map[string]bool{}
	if err := j.Store.Files(ctx, namePrefix, func(name string, _ int64) { files[name] = true }); err != nil {
		return err
	}
	var lists, candidates []string
	needed := map[string]bool{}
	for list := range files {
		backup := strings.TrimSuffix(list, listSuffix) + ".age"
		at, ours := timeOf(backup)
		if !ours || !strings.HasSuffix(list, listSuffix) {
			continue
		}
		names, err := readList(ctx, j.Store, list)
		if err != nil {
			return err
		}
		if !files[backup] && (time.Since(at) > j.Timeout+abandonedAfter || slices.ContainsFunc(deleted, func(b Backup) bool { return b.Name == backup })) {
			lists, candidates = append(lists, list), append(candidates, names...)
			continue
		}
		for _, name := range names {
			needed[name] = true
		}
	}
	for _, name := range append(slices.DeleteFunc(candidates, func(name string) bool { return needed[name] }), lists...) {
		if err := j.Store.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// Read returns the content of a backup in a store, with its segments. keyFile may be empty. Damage is an error of the reader.
func Read(ctx context.Context, s Store, backup, keyFile string) (io.ReadCloser, error) {
	p := &parts{ctx: ctx, store: s, keyFile: keyFile}
	if _, scheduled := timeOf(backup); scheduled {
		var err error
		if p.left, err = readList(ctx, s, listOf(backup)); err != nil {
			return nil, err
		}
	}
	if err := p.open(backup); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return p, nil
}

// parts reads the files of a backup one after the other.
type parts struct {
	ctx     context.Context // of the one restore that it serves
	store   Store
	keyFile string
	left    []string

	name   string // of the present file
	stored io.ReadCloser
	plain  io.Reader
	err    error // of opening it
}

func (p *parts) open(name string) error {
	_ = p.Close() // it was only read
	stored, err := p.store.Get(p.ctx, name)
	if err != nil {
		return err
	}
	p.name, p.stored = name, stored
	if p.plain, err = Decrypt(stored, p.keyFile); err != nil {
		return fmt.Errorf("%s: %w", p.store.Location(name), err)
	}
	return nil
}

// Read implements io.Reader.
func (p *parts) Read(b []byte) (n int, err error) {
	if p.err != nil {
		return 0, p.err
	}
	for n, err = p.plain.Read(b); err == io.EOF && len(p.left) > 0; n, err = p.plain.Read(b) {
		if n > 0 {
			return n, nil
		}
		if p.err = p.open(p.left[0]); p.err != nil {
			return 0, p.err
		}
		p.left = p.left[1:]
	}
	if err != nil && err != io.EOF && segmentForm.MatchString(p.name) {
		err = fmt.Errorf("%s: %w", p.store.Location(p.name), err)
	}
	return n, err
}

// Close implements io.Closer.
func (p *parts) Close() error {
	if p.stored == nil {
		return nil
	}
	defer func() { p.stored = nil }()
	return p.stored.Close()
}
