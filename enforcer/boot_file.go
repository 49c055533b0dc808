package enforcer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// The boot file holds the number of this node's latest boot, which is how often it has started: 8
// bytes and their CRC-32C, little endian. It is durable before the boot is proposed.
const (
	bootName  = "boot"
	bootBytes = 12

	legacyBootName = "session" // in the first release
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errBootDamaged says that the boot file is not what was written.
var errBootDamaged = errors.New("the boot file is damaged; restore it or remove it if this node was never in a cluster")

// readBoot returns the latest boot, 0 if there was none.
func readBoot(fs vfs.FS, dir string) (uint64, error) {
	path := fs.PathJoin(dir, bootName)
	f, err := fs.Open(path)
	if errors.Is(err, iofs.ErrNotExist) {
		path = fs.PathJoin(dir, legacyBootName)
		f, err = fs.Open(path)
	}
	if errors.Is(err, iofs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, bootBytes+1))
	if err != nil {
		return 0, err
	}
	if len(data) != bootBytes || binary.LittleEndian.Uint32(data[8:]) != crc32.Checksum(data[:8], castagnoli) {
		return 0, fmt.Errorf("%w: %s", errBootDamaged, path)
	}
	return binary.LittleEndian.Uint64(data), nil
}

// writeBoot makes a boot durable.
func writeBoot(fs vfs.FS, dir string, boot uint64) error {
	var data [bootBytes]byte
	binary.LittleEndian.PutUint64(data[:], boot)
	binary.LittleEndian.PutUint32(data[8:], crc32.Checksum(data[:8], castagnoli))
	return durable.WriteFile(fs, fs.PathJoin(dir, bootName), data[:])
}
