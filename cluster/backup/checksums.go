package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: all backups share one copy of a segment, so damage of that copy reaches every one of them. The job
// cannot decrypt the copy. It records the size and the SHA-256 of what it has written, beside each backup:
//
//	bursar-20260301T120000.000Z-k3q7.checksums   a line for each file: name, bytes, SHA-256, time of the last check
//
// A segment that the cluster had lost has the line "NAME lost".
//
// The invariant: a backup relies on a shared file only if the file has a record and matches it. Any other file is
// copied again, under the same name, which repairs the older backups too. So a lost record costs a copy, and no more.

const (
	checksumsSuffix = ".checksums"
	lostSuffix      = " lost"
	checksumsHeader = "bursar-checksums 1"

	// minRereadBytes are read again by every backup, so a small store is checked whole each time.
	minRereadBytes = 4 << 30
	// minFileCost is what reading a small file counts as, because its request takes time too.
	minFileCost = 1 << 20
	// recordWait bounds writing the records of a backup that has failed or was stopped.
	recordWait = time.Minute
)

func checksumsOf(backup string) string { return strings.TrimSuffix(backup, ".age") + checksumsSuffix }

// checksum describes a stored file as it was written.
type checksum struct {
	bytes   int64
	hash    [sha256.Size]byte
	checked int64 // when it was written or last read whole, in Unix milliseconds
}

// sharedFile is the copy of one segment in a store.
type sharedFile struct {
	name   string
	listed bool
	bytes  int64     // as listed
	sum    *checksum // nil: the store has no copy that can be relied on
	lost   bool      // nor has the cluster
}

// inspect finds out which of a folder's files can be relied on. It compares all sizes, and the content of those
// that were checked longest ago.
func (j *Job) inspect(ctx context.Context, folder string, files []sharedFile) error {
	byName := make(map[string]*sharedFile, len(files))
	for i := range files {
		byName[files[i].name] = &files[i]
	}
	listed := 0
	err := j.Store.Files(ctx, folder, func(name string, bytes int64) {
		if f := byName[name]; f != nil && !f.listed {
			f.listed, f.bytes, listed = true, bytes, listed+1
		}
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := j.readChecksums(ctx, byName, listed); err != nil {
		return err
	}
	for i := range files {
		if f := &files[i]; f.sum != nil && f.bytes != f.sum.bytes {
			j.distrust(f, fmt.Errorf("it has %d bytes instead of %d", f.bytes, f.sum.bytes))
		}
	}
	return j.reread(ctx, files)
}

func (j *Job) distrust(f *sharedFile, fault error) {
	j.Log.Warn("a file that the backups share is damaged, so it is copied again", "location", j.Store.Location(f.name), "err", fault)
	f.sum = nil
}

// readChecksums gives each listed file its newest record. It stops once the wanted number of files have one.
func (j *Job) readChecksums(ctx context.Context, byName map[string]*sharedFile, wanted int) error {
	var records []string
	err := j.Store.Files(ctx, namePrefix, func(name string, _ int64) {
		stem, isRecord := strings.CutSuffix(name, checksumsSuffix)
		if _, isBackup := timeOf(stem + ".age"); isRecord && isBackup {
			records = append(records, name)
		}
	})
	sorting.Strings(records)
	for _, record := range slices.Backward(records) {
		if err != nil || wanted == 0 {
			break
		}
		err = eachLine(ctx, j.Store, record, func(line string) error {
			name, sum, ok := parseChecksum(line)
			if f := byName[name]; ok && f != nil && f.listed && f.sum == nil {
				f.sum, wanted = &sum, wanted-1
			}
			return nil
		})
		if errors.Is(err, bufio.ErrTooLong) { // damage, which costs only copies
			err = nil
		}
	}
	return err
}

func parseChecksum(line string) (name string, sum checksum, ok bool) {
	var hash []byte
	_, err := fmt.Sscanf(line, "%s %d %x %d", &name, &sum.bytes, &hash, &sum.checked)
	copy(sum.hash[:], hash)
	return name, sum, err == nil && len(hash) == sha256.Size
}

// reread hashes Job.RereadPercent of the files, and at least minRereadBytes.
func (j *Job) reread(ctx context.Context, files []sharedFile) error {
	var recorded []*sharedFile
	var total int64
	for i := range files {
		if f := &files[i]; f.sum != nil {
			recorded, total = append(recorded, f), total+max(f.bytes, minFileCost)
		}
	}
	slices.SortStableFunc(recorded, func(a, b *sharedFile) int { return cmp.Compare(a.sum.checked, b.sum.checked) })
	left := max(minRereadBytes, total*int64(j.RereadPercent)/100)
	for _, f := range recorded {
		if left <= 0 {
			break
		}
		left -= max(f.bytes, minFileCost)
		switch found, err := hashStored(ctx, j.Store, f.name); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil: // a bad sector, say; if the store is down, the copy fails too
			j.distrust(f, err)
		case found != f.sum.hash:
			j.distrust(f, errors.New("its content has changed"))
		default:
			f.sum.checked = time.Now().UnixMilli()
		}
	}
	return nil
}

func hashStored(ctx context.Context, s Store, name string) (sum [sha256.Size]byte, err error) {
	r, err := s.Get(ctx, name)
	if err != nil {
		return sum, err
	}
	defer r.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, r)
	return [sha256.Size]byte(hash.Sum(nil)), err
}

// putSummed is Store.Put, and returns the checksum of what was written.
func putSummed(ctx context.Context, s Store, name string, write func(io.Writer) error) (*checksum, error) {
	hash, written := sha256.New(), counter{}
	err := s.Put(ctx, name, func(w io.Writer) error {
		written.w = io.MultiWriter(w, hash)
		return write(&written)
	})
	if err != nil {
		return nil, err
	}
	return &checksum{written.n, [sha256.Size]byte(hash.Sum(nil)), time.Now().UnixMilli()}, nil
}

// writeChecksums also runs after ctx has ended, so that the next backup goes on where this one has stopped.
func (j *Job) writeChecksums(ctx context.Context, backup string, files []sharedFile) error {
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), recordWait)
		defer cancel()
	}
	return j.Store.Put(ctx, checksumsOf(backup), func(w io.Writer) error {
		out := bufio.NewWriter(w)
		fmt.Fprintln(out, checksumsHeader)
		for _, f := range files {
			if f.sum != nil {
				fmt.Fprintf(out, "%s %d %x %d\n", f.name, f.sum.bytes, f.sum.hash, f.sum.checked)
			} else if f.lost {
				fmt.Fprintln(out, f.name+lostSuffix)
			}
		}
		return out.Flush()
	})
}

// lostBefore returns the names, without their folder, of the segments that the cluster had lost when a backup was taken.
func lostBefore(ctx context.Context, s Store, backup string) map[string]bool {
	lost := map[string]bool{}
	_ = eachLine(ctx, s, checksumsOf(backup), func(line string) error { // without the record, they count as damage
		if name, ok := strings.CutSuffix(line, lostSuffix); ok {
			lost[path.Base(name)] = true
		}
		return nil
	})
	return lost
}

// eachLine calls visit with the lines of a text file. A file that does not exist has none.
func eachLine(ctx context.Context, s Store, name string, visit func(string) error) error {
	r, err := s.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer r.Close()
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if err := visit(lines.Text()); err != nil {
			return err
		}
	}
	return lines.Err()
}
