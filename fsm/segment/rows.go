package segment

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
)

// A file of rows has keys and values of the store, ascending by key, each after its length as a uvarint. The whole
// is compressed with gzip. Files number their rows through, as an account's segments number its lines.

const (
	rowsSuffix = ".rows"
	pairBytes  = 48 // of a Pair in memory
)

// Pair is a row of the store.
type Pair struct{ Key, Value []byte }

// AppendPair appends a row to the content of a file of rows.
func AppendPair(b, key, value []byte) []byte {
	b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	return append(binary.AppendUvarint(b, uint64(len(value))), value...)
}

// WriteRows makes a file of the rows numbered from to through durable. content is from AppendPair.
func (d *Dir) WriteRows(from, through uint64, content []byte) (File, error) {
	b := compress(content)
	f := File{Account: Rows, From: from, Through: through, Bytes: int64(len(b)), Hash: sha256.Sum256(b)}
	return f, d.Receive(&f, bytes.NewReader(b))
}

// Pairs returns the rows of a file. They are shared, and must not be changed.
func (d *Dir) Pairs(ctx context.Context, f *File) ([]Pair, error) {
	return cached(&d.cache, cacheKey{hash: f.Hash, kind: cachedRows}, func() (pairs []Pair, size int, err error) {
		var file bytes.Buffer
		if err := d.Export(ctx, f, &file); err != nil {
			return nil, 0, err
		}
		b, err := decompress(file.Bytes())
		size = cap(b)
		next := func() (field []byte) {
			n, length := binary.Uvarint(b)
			if length <= 0 || n > uint64(len(b)-length) {
				err = errors.New("a row is cut off")
				return nil
			}
			field, b = b[length:][:n:n], b[length:][n:]
			return field
		}
		for err == nil && len(b) > 0 {
			pairs = append(pairs, Pair{next(), next()})
		}
		if err != nil {
			return nil, 0, &UnavailableError{*f, err}
		}
		return pairs, size + pairBytes*cap(pairs), nil
	})
}

func compress(content []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzipLevel) // the level is valid, and a Buffer takes every write
	_, _ = w.Write(content)
	_ = w.Close()
	return b.Bytes()
}

// decompress is for bytes whose hash or checksum was compared.
func decompress(b []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	content := make([]byte, binary.LittleEndian.Uint32(b[len(b)-4:])) // gzip ends with the size
	_, err = io.ReadFull(r, content)
	return content, err
}
