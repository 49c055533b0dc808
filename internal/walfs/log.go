package walfs

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// The hazard: Pebble takes damage in its newest log for a torn write, unless a later block of 32 KiB says otherwise.
// It drops the log from there on, and it does not miss a log that is gone.
//
// The invariant: each chunk of a log says how much of the log was synced before it, and no crash damages that part.
// A store that opens begins a log and then writes its options, and numbers its files in that order. So a log exists
// while the manifest needs one that is older than the options.

// The layout of a chunk. See emitFragmentSyncOffsets in Pebble v2.1.7.
const (
	chunkLengthAt = 4 // after the checksum
	chunkKindAt   = 6 // the checksum covers the chunk from here on
	chunkLogAt    = 7
	chunkSyncedAt = 11
	chunkHeader   = 19

	firstKindWithSync = 9
	lastKindWithSync  = 12
	blockBytes        = 32 << 10
	checksumOffset    = 0xa282ead8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// CheckStore is CheckManifest for a store whose log matters. It also refuses a closed store that lacks the log of its
// last opening, or whose newest log is damaged where it was synced.
// The first log of a new store does not say what was synced, so reopen a new store before you use it.
func CheckStore(fs vfs.FS, dir string) error {
	latest, err := checkedManifest(fs, dir)
	if err != nil {
		return err
	}
	logs, err := wal.Scan(wal.Dir{FS: fs, Dirname: dir})
	if err != nil {
		return nil // left to pebble.Open
	}
	oldestNeeded := latest[tagOldestLog]
	if len(logs) == 0 || uint64(logs[len(logs)-1].Num) < oldestNeeded {
		if optionsNumber(fs, dir) > oldestNeeded {
			return fmt.Errorf("the newest .log file of %s is missing", dir)
		}
		return nil // a crash while a store opens can leave it without a log
	}
	newest := logs[len(logs)-1]
	_, path := newest.SegmentLocation(0)
	f, err := fs.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	if whole, synced := measureLog(content, uint32(newest.Num)); synced > whole {
		return fmt.Errorf("%s is damaged at byte %d, and has later writes", path, whole)
	}
	return nil
}

// optionsNumber returns the number of the store's newest file of options, or 0.
func optionsNumber(fs vfs.FS, dir string) (newest uint64) {
	names, _ := fs.List(dir)
	for _, name := range names {
		if digits, isOptions := strings.CutPrefix(name, "OPTIONS-"); isOptions {
			number, _ := strconv.ParseUint(digits, 10, 64)
			newest = max(newest, number)
		}
	}
	return newest
}

// measureLog returns up to where a log is whole, and how much of it the chunks after that point say was synced.
func measureLog(content []byte, log uint32) (whole, synced uint64) {
	at := 0
	for size := chunkSize(content, log); size > 0; size = chunkSize(content[at:], log) {
		at += size
		if padding := blockBytes - at%blockBytes; padding < chunkHeader {
			at = min(at+padding, len(content))
		}
	}
	number := binary.LittleEndian.AppendUint32(nil, log)
	for rest := content[at:]; len(rest) >= chunkHeader; {
		next := bytes.Index(rest[chunkLogAt:], number)
		if next < 0 {
			break
		}
		rest = rest[next:]
		size := chunkSize(rest, log)
		if size > 0 {
			synced = max(synced, binary.LittleEndian.Uint64(rest[chunkSyncedAt:]))
		}
		rest = rest[max(size, 1):]
	}
	return uint64(at), synced
}

// chunkSize returns the size of the chunk that b begins with, or 0 if that is no whole chunk of this log.
func chunkSize(b []byte, log uint32) int {
	if len(b) < chunkHeader {
		return 0
	}
	size := chunkHeader + int(binary.LittleEndian.Uint16(b[chunkLengthAt:]))
	saysSync := b[chunkKindAt] >= firstKindWithSync && b[chunkKindAt] <= lastKindWithSync
	isOfLog := binary.LittleEndian.Uint32(b[chunkLogAt:]) == log
	if !saysSync || !isOfLog || size > len(b) {
		return 0
	}
	sum := crc32.Checksum(b[chunkKindAt:size], castagnoli)
	if (sum>>15|sum<<17)+checksumOffset != binary.LittleEndian.Uint32(b) {
		return 0
	}
	return size
}
