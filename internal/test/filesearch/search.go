package filesearch

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Find returns "path: text" for each file below dir that has one of the texts in its name or content, whatever the
// case of their letters. files is vfs.Default for the real file system. A file that vanishes meanwhile is passed over.
// A Pebble table that is still being written is an error, so search again or stop the node first.
func Find(files vfs.FS, dir string, texts ...string) (found []string, err error) {
	names, err := files.List(dir)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	for _, name := range names {
		path := files.PathJoin(dir, name)
		below, err := findAt(files, path, texts)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		found = append(found, below...)
	}
	return found, nil
}

func findAt(files vfs.FS, path string, texts []string) ([]string, error) {
	switch info, err := files.Stat(path); {
	case err != nil:
		return nil, err
	case info.IsDir():
		return Find(files, path, texts...)
	case !info.Mode().IsRegular():
		return nil, nil
	}
	f, err := files.Open(path)
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return In(path, content, texts...)
}

// In is Find for one file that is in memory, such as an object of a mock bucket.
func In(name string, content []byte, texts ...string) (found []string, err error) {
	plain := append([]byte(name), content...)
	plain = appendGzipStreams(plain, content)
	if strings.HasSuffix(name, ".sst") {
		if plain, err = appendTable(plain, content); err != nil {
			return nil, err
		}
	}
	lowerASCII(plain)
	for _, text := range texts {
		if bytes.Contains(plain, lowerASCII([]byte(text))) {
			found = append(found, name+": "+text)
		}
	}
	return found, nil
}

func lowerASCII(b []byte) []byte {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return b
}

// gzipMagic begins a gzip stream.
const gzipMagic = "\x1f\x8b\x08"

// appendGzipStreams appends every gzip stream that begins anywhere in content, and the streams inside those. The pages
// of a segment, its index, a file of rows and a backup are such streams.
func appendGzipStreams(plain, content []byte) []byte {
	for {
		at := bytes.Index(content, []byte(gzipMagic))
		if at < 0 {
			return plain
		}
		if r, err := gzip.NewReader(bytes.NewReader(content[at:])); err == nil {
			r.Multistream(false)
			inner, _ := io.ReadAll(r) // a stream that is cut off still shows its beginning
			plain = appendGzipStreams(append(plain, inner...), inner)
		}
		content = content[at+len(gzipMagic):]
	}
}

// appendTable appends every version of every row of a Pebble table, and the bounds of its deleted ranges.
func appendTable(plain, content []byte) (_ []byte, err error) {
	r, err := sstable.NewMemReader(content, sstable.ReaderOptions{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	rows, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for row := rows.First(); row != nil; row = rows.Next() {
		value, _, err := row.Value(nil)
		if err != nil {
			return nil, err
		}
		plain = append(append(plain, row.K.UserKey...), value...)
	}
	ranges, err := r.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil || ranges == nil {
		return plain, err
	}
	defer ranges.Close()
	span, err := ranges.First()
	for ; span != nil; span, err = ranges.Next() {
		plain = append(append(plain, span.Start...), span.End...)
	}
	return plain, err
}
