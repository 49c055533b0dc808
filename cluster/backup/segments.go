package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/sorting"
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
// the last list that names it. checksums.go keeps the shared files sound.

const listSuffix = ".segments"

var segmentForm = regexp.MustCompile(`^segments-[0-9a-f]{8}/[0-9a-f]{64}\.age$`)

func listOf(backup string) string { return strings.TrimSuffix(backup, ".age") + listSuffix }

// segmentFolder differs after a change of keys, so that the old key is not needed for new backups.
func (j *Job) segmentFolder() string {
	var keys []string
	for _, r := range j.Recipients {
		keys = append(keys, fmt.Sprint(r))
	}
	sorting.Strings(keys)
	hash := sha256.Sum256([]byte(strings.Join(keys, "\n")))
	return fmt.Sprintf("segments-%x/", hash[:4])
}

// storeSegments stores a backup's list, and those of its segments of which the store has no sound copy. missing are
// the segments that the cluster has lost too.
func (j *Job) storeSegments(ctx context.Context, backup string, segments []segment.File) (missing []segment.File, err error) {
	if len(segments) == 0 {
		return nil, nil
	}
	folder, files := j.segmentFolder(), make([]sharedFile, len(segments))
	for i := range segments {
		files[i].name = folder + sharedName(&segments[i])
	}
	err = j.Store.Put(ctx, listOf(backup), func(w io.Writer) error {
		out := bufio.NewWriter(w)
		for i := range files {
			fmt.Fprintln(out, files[i].name)
		}
		return out.Flush()
	})
	if err == nil {
		err = j.inspect(ctx, folder, files)
	}
	if err != nil {
		return nil, err
	}
	for i := range files {
		if files[i].sum != nil {
			continue
		}
		if files[i].sum, err = j.storeSegment(ctx, files[i].name, &segments[i]); errors.Is(err, segment.ErrLost) {
			missing, files[i].lost, err = append(missing, segments[i]), true, nil
		} else if err != nil {
			err = fmt.Errorf("segment %s: %w", segments[i].Name(), err)
			break
		}
	}
	return missing, cmp.Or(err, j.writeChecksums(ctx, backup, files))
}

func sharedName(f *segment.File) string { return fmt.Sprintf("%x.age", f.Hash) }

func (j *Job) storeSegment(ctx context.Context, name string, f *segment.File) (*checksum, error) {
	r, err := j.Segment(ctx, f.Account, f.Through)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return putSummed(ctx, j.Store, name, func(w io.Writer) error {
		sealed, err := age.Encrypt(w, j.Recipients...)
		if err != nil {
			return err
		}
		return errors.Join(store.CompressSegment(sealed, f, r), sealed.Close())
	})
}

// readList returns the names of a backup's segments. A backup without a list has none.
func readList(ctx context.Context, s Store, list string) (names []string, err error) {
	err = eachLine(ctx, s, list, func(line string) error {
		if line = strings.TrimSpace(line); segmentForm.MatchString(line) {
			names = append(names, line)
		} else if line != "" {
			return fmt.Errorf("%s is not a list of segments", s.Location(list))
		}
		return nil
	})
	return names, err
}

// pruneSegments deletes the lists and marks of backups that are gone, with the segments that no other list names. Those of a
// backup that may still be under way stay, and those of other clusters. So does a copy of a segment that the stored backup
// lacks, under former keys, which may be the last.
func (j *Job) pruneSegments(ctx context.Context, stored Backup, deleted []Backup) error {
	files, owners := map[string]bool{}, map[string]string{} // owners has every backup with a list or a mark
	err := j.Store.Files(ctx, namePrefix, func(name string, _ int64) {
		files[name] = true
		if backup, cluster, ok := parseMark(name); ok {
			owners[backup] = cluster
		} else if stem, ok := strings.CutSuffix(name, listSuffix); ok {
			owners[stem+".age"] = cmp.Or(owners[stem+".age"], Unmarked)
		}
	})
	if err != nil {
		return err
	}
	var lists []string
	needed, lost := map[string]bool{}, map[string]bool{}
	for i := range stored.missing {
		lost[sharedName(&stored.missing[i])] = true
	}
	for backup, owner := range owners {
		at, isBackup := timeOf(backup)
		if !isBackup {
			continue
		}
		names, err := readList(ctx, j.Store, listOf(backup))
		if err != nil {
			return err
		}
		abandoned := time.Since(at) > j.Timeout+abandonedAfter && (owner == Unmarked || j.owns(stored.Cluster, owner))
		gone := !files[backup] && (abandoned || slices.ContainsFunc(deleted, func(b Backup) bool { return b.Name == backup }))
		for _, name := range []string{checksumsOf(backup), listOf(backup), markOf(backup, owner)} {
			if gone && files[name] {
				lists = append(lists, name)
			}
		}
		for _, name := range names {
			needed[name] = needed[name] || !gone || lost[path.Base(name)]
		}
	}
	maps.DeleteFunc(needed, func(_ string, is bool) bool { return is })
	for _, name := range append(slices.Collect(maps.Keys(needed)), lists...) {
		if err := j.Store.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// Read returns the decrypted content of a file in a store. keyFile may be empty. Damage is an error of the reader.
func Read(ctx context.Context, s Store, name, keyFile string) (io.ReadCloser, error) {
	stored, err := s.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	plain, err := Decrypt(stored, keyFile)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", s.Location(name), err), stored.Close())
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, stored}, nil
}

// SharedSegments returns the source of a scheduled backup's segments, which is safe for concurrent use. It is nil for
// any other backup, which has its segments in its own file.
func SharedSegments(ctx context.Context, s Store, backup, keyFile string) (segment.Source, error) {
	if _, scheduled := timeOf(backup); !scheduled {
		return nil, nil
	}
	folders, err := foldersOf(ctx, s, backup)
	var sources []segment.Source
	for _, folder := range folders {
		sources = append(sources, func(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
			r, err := Read(ctx, s, folder+sharedName(f), keyFile)
			if err != nil {
				return err
			}
			defer r.Close()
			if err := store.DecompressSegment(r, receive); err != nil {
				return fmt.Errorf("%s: %w", s.Location(folder+sharedName(f)), err)
			}
			return nil
		})
	}
	lost := lostBefore(ctx, s, backup)
	return func(ctx context.Context, f *segment.File, receive func(io.Reader) error) error {
		err := segment.FirstOf(sources...)(ctx, f, receive) // a later backup may have copied a lost one
		if err != nil && lost[sharedName(f)] {
			return store.ErrLostBeforeBackup
		}
		return err
	}, err
}

var errFound = errors.New("found")

// foldersOf returns the folder that a backup's list names. If that list is lost, it returns those of all lists.
func foldersOf(ctx context.Context, s Store, backup string) (folders []string, err error) {
	note := func(list string) error {
		err := eachLine(ctx, s, list, func(line string) error {
			if !segmentForm.MatchString(line) {
				return nil
			}
			if folder, _ := path.Split(line); !slices.Contains(folders, folder) {
				folders = append(folders, folder)
			}
			return errFound
		})
		if errors.Is(err, errFound) || errors.Is(err, bufio.ErrTooLong) {
			return nil
		}
		return err
	}
	if err := note(listOf(backup)); err != nil || len(folders) > 0 {
		return folders, err
	}
	all, err := List(ctx, s)
	for _, other := range all {
		err = cmp.Or(err, note(listOf(other.Name)))
	}
	return folders, err
}
