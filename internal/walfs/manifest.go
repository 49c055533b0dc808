package walfs

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// The hazard: Pebble takes a damaged record of its manifest for a torn one, and ignores the manifest from there on. It
// then deletes the tables that those records had added, and replays the newer logs over what is left. The store opens
// without an error, and lacks writes from its middle.
//
// The invariant: a log is deleted only after the manifest has its writes. So after any crash, the oldest log that the
// manifest still needs begins at most one sequence number after the manifest's last.

// Tags of the fields that begin a manifest's record, up to its last sequence number. Each other field before that is
// one number. See VersionEdit.Encode in Pebble v2.1.7.
const (
	tagComparer       = 1 // a length, and so many bytes
	tagOldestLog      = 2
	tagLastSequence   = 4
	tagCreatedBacking = 105 // two numbers

	firstSequence = 10 // of a new store
)

// CheckManifest refuses a closed store whose manifest has lost records. Other trouble is left to pebble.Open.
func CheckManifest(fs vfs.FS, dir string) error {
	_, err := checkedManifest(fs, dir)
	return err
}

// checkedManifest returns the fields that readManifest finds, or the refusal of CheckManifest.
func checkedManifest(fs vfs.FS, dir string) (map[uint64]uint64, error) {
	latest, path, err := readManifest(fs, dir)
	if latest == nil {
		return nil, err
	}
	logs, _ := wal.Scan(wal.Dir{FS: fs, Dirname: dir})
	for _, log := range logs {
		first, hasWrites := firstSequenceOf(log)
		if !hasWrites || uint64(log.Num) < latest[tagOldestLog] {
			continue
		}
		if last := latest[tagLastSequence]; first > last+1 {
			return nil, fmt.Errorf("%s ends at write %d, and the log after it begins at write %d", path, last, first)
		}
		break
	}
	return latest, nil
}

// readManifest returns the latest value of each field by its tag, or nil if there is no manifest to read.
func readManifest(fs vfs.FS, dir string) (latest map[uint64]uint64, path string, _ error) {
	store, err := pebble.Peek(dir, fs)
	if err != nil {
		return nil, "", nil
	}
	if !store.Exists { // Pebble would begin a new store
		names, _ := fs.List(dir)
		if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".sst") }) {
			return nil, "", fmt.Errorf("%s has tables, but no marker of their manifest", dir)
		}
		return nil, "", nil
	}
	f, err := fs.Open(store.ManifestFilename)
	if err != nil {
		return nil, "", nil
	}
	defer f.Close()
	latest = map[uint64]uint64{tagLastSequence: firstSequence - 1}
	records := record.NewReader(f, 0)
	for r, err := records.Next(); err == nil; r, err = records.Next() {
		readFields(bufio.NewReader(r), latest)
	}
	return latest, store.ManifestFilename, nil
}

// readFields raises the values in latest, by tag, to those of a record.
func readFields(r *bufio.Reader, latest map[uint64]uint64) {
	for tag := uint64(0); tag != tagLastSequence; {
		tag, _ = binary.ReadUvarint(r) // after an error, the next read fails too
		value, err := binary.ReadUvarint(r)
		if err != nil {
			return
		}
		switch tag {
		case tagComparer:
			_, _ = r.Discard(int(value))
		case tagCreatedBacking:
			_, _ = binary.ReadUvarint(r)
		}
		latest[tag] = max(latest[tag], value)
	}
}

// firstSequenceOf returns the sequence number of a log's first batch, which begins with it.
func firstSequenceOf(log wal.LogicalLog) (sequence uint64, hasWrites bool) {
	r := log.OpenForRead()
	defer r.Close()
	batch, _, err := r.NextRecord()
	if err == nil {
		err = binary.Read(batch, binary.LittleEndian, &sequence)
	}
	return sequence, err == nil
}
