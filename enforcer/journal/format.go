package journal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// CheckDir reads a journal's files without changing them. Its error wraps schema.ErrFormat if a newer
// program wrote one.
func CheckDir(fs vfs.FS, dir string) error {
	j := &Journal{fs: fs, dir: dir}
	files, err := j.files()
	for i := 0; err == nil && i < len(files); i++ {
		_, err = j.readFile(files[i])
	}
	return err
}

// checkFormat refuses a file of another version, or with a whole record of an unknown kind. Neither
// may pass for the trace of a crash, because what it holds would be free.
func checkFormat(name string, data []byte) error {
	const family = len(segmentMagic) - 1
	if len(data) <= family || string(data[:family]) != segmentMagic[:family] {
		return nil
	}
	if v := data[family]; v > segmentMagic[family] && v <= '9' {
		return schema.UnknownFormat(name, fmt.Sprintf("%c", v))
	}
	for rest := data[min(len(data), segmentHeaderBytes):]; len(rest) >= recordHeaderBytes; {
		size := recordHeaderBytes + int(binary.LittleEndian.Uint16(rest[4:]))
		if len(rest) < size || binary.LittleEndian.Uint32(rest) != crc32.Checksum(rest[4:size], castagnoli) {
			break
		}
		if kind := recordKind(rest[6]); kind > lastRecord {
			return schema.UnknownFormat("a record of "+name, uint8(kind))
		}
		rest = rest[size:]
	}
	return nil
}
