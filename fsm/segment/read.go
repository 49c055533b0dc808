package segment

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/parquet-go/parquet-go"
)

const (
	readBufferBytes  = 128 << 10
	footerGroupBytes = 32 << 10 // about what a parsed footer takes for each row group
	hashBytes        = 32
)

// Lines has the lines of one group. It is shared, and must not be changed.
type Lines struct {
	ids, lines column
	hashes     []byte
}

// Line returns the parts of the i-th line.
func (l *Lines) Line(i int) (eventID []byte, hash [32]byte, line []byte) {
	return l.ids.value(i), [32]byte(l.hashes[i*hashBytes:]), l.lines.value(i)
}

// column has the values of a column in one row group, end to end.
type column struct {
	data []byte
	ends []uint32 // nil if the values have a fixed size
}

func (c *column) value(i int) []byte {
	if i == 0 {
		return c.data[:c.ends[0]]
	}
	return c.data[c.ends[i-1]:c.ends[i]]
}

// Groups returns the segment's row groups, in order.
func (d *Dir) Groups(ctx context.Context, f *File) ([]Group, error) {
	b, err := d.section(ctx, f, sectionGroups)
	if err != nil {
		return nil, err
	}
	return decodeGroups(f, b)
}

// Terms returns the filter of each group's terms.
func (d *Dir) Terms(ctx context.Context, f *File) ([]Filter, error) {
	return d.filters(ctx, f, sectionTerms)
}

// Events returns the filter of each group's event IDs.
func (d *Dir) Events(ctx context.Context, f *File) ([]Filter, error) {
	return d.filters(ctx, f, sectionEvents)
}

// Subtotals returns what Finish was given.
func (d *Dir) Subtotals(ctx context.Context, f *File) ([]byte, error) {
	b, err := d.section(ctx, f, sectionSubtotals)
	if err != nil {
		return nil, err
	}
	return decompress(b)
}

func (d *Dir) filters(ctx context.Context, f *File, section int) ([]Filter, error) {
	groups, err := d.section(ctx, f, sectionGroups)
	if err != nil {
		return nil, err
	}
	b, err := d.section(ctx, f, section)
	if err != nil {
		return nil, err
	}
	return decodeFilters(b, len(groups)/groupBytes)
}

// section reads from the copy of the index. A copy that is missing or damaged is fetched by itself if the
// node lacks the segment, and otherwise taken from the footer.
func (d *Dir) section(ctx context.Context, f *File, section int) ([]byte, error) {
	return cached(&d.cache, cacheKey{f.Hash, cachedSection, section}, func() ([]byte, int, error) {
		index := f.Index()
		if index == nil {
			return nil, 0, &UnavailableError{*f, errIndex}
		}
		b, err := readSection(f, fileAt{d.fs, d.path(index)}, section)
		if err != nil && !d.Has(f) && d.Check(ctx, index) == nil {
			b, err = readSection(f, fileAt{d.fs, d.path(index)}, section)
		}
		if err == nil {
			return b, len(b), nil
		}
		whole, err := d.Index(ctx, f)
		if err != nil {
			return nil, 0, err
		}
		d.saveIndex(f, whole)
		b, err = readSection(f, bytes.NewReader(whole), section)
		return b, len(b), err
	})
}

// Index returns the index that a segment has in its footer: the content of f.Index().
func (d *Dir) Index(ctx context.Context, f *File) (index []byte, err error) {
	err = readFile(ctx, d, f, func(p *parquet.File) (err error) {
		index, err = indexOf(p)
		return err
	})
	return index, err
}

// IndexIn returns the content of File.Index, given that of a segment whose hash was checked.
func IndexIn(content []byte) ([]byte, error) {
	p, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)), parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, err
	}
	return indexOf(p)
}

func indexOf(p *parquet.File) ([]byte, error) {
	text, ok := p.Lookup(indexKey)
	if !ok {
		return nil, errors.New("it has no index that this version reads")
	}
	return base64.StdEncoding.DecodeString(text)
}

// Lines returns the lines of a group, which is given by its place in Groups.
func (d *Dir) Lines(ctx context.Context, f *File, group int) (*Lines, error) {
	return cached(&d.cache, cacheKey{f.Hash, cachedLines, group}, func() (*Lines, int, error) {
		var ids, lines, hashes column
		err := readFile(ctx, d, f, func(p *parquet.File) error {
			return errors.Join(
				readColumn(&ids, p, group, "event_id"),
				readColumn(&lines, p, group, "line"),
				readColumn(&hashes, p, group, "hash"),
			)
		})
		return &Lines{ids, lines, hashes.data}, cap(ids.data) + cap(lines.data) + cap(hashes.data) + 8*len(ids.ends), err
	})
}

// Hashes returns the hashes of all lines, end to end.
func (d *Dir) Hashes(ctx context.Context, f *File) (all []byte, err error) {
	err = readFile(ctx, d, f, func(p *parquet.File) error {
		var hashes column
		all = make([]byte, 0, hashBytes*p.NumRows())
		for group := range p.RowGroups() {
			if err := readColumn(&hashes, p, group, "hash"); err != nil {
				return err
			}
			all = append(all, hashes.data...)
		}
		return nil
	})
	return all, err
}

func readColumn(c *column, p *parquet.File, group int, name string) error {
	leaf, ok := p.Schema().Lookup(name)
	if !ok {
		return fmt.Errorf("it has no column %s", name)
	}
	c.data, c.ends = c.data[:0], c.ends[:0]
	rows := p.RowGroups()[group]
	pages := rows.ColumnChunks()[leaf.ColumnIndex].Pages()
	defer pages.Close()
	for left := rows.NumRows(); left > 0; {
		page, err := pages.ReadPage()
		if err != nil {
			return fmt.Errorf("column %s: %w", name, err)
		}
		values := page.Data()
		data, offsets := values.Data()
		if len(offsets) > 0 {
			for _, end := range offsets[1:] {
				c.ends = append(c.ends, uint32(len(c.data))+end-offsets[0])
			}
			data = data[offsets[0]:offsets[len(offsets)-1]]
		}
		c.data, left = append(c.data, data...), left-page.NumRows()
		parquet.Release(page)
	}
	return nil
}

// readFile calls use with the file's footer. After an error it checks and repairs the file, and calls use once more.
// As a method it would lead every user of a Dir to Parquet's generic code.
func readFile(ctx context.Context, d *Dir, f *File, use func(*parquet.File) error) (err error) {
	defer d.use(f)()
	for _, distrust := range []bool{false, true} {
		if err := d.ensure(ctx, f, distrust); err != nil {
			return err
		}
		if err = openFile(d, f, use); err == nil {
			return nil
		}
	}
	return &UnavailableError{*f, err}
}

func openFile(d *Dir, f *File, use func(*parquet.File) error) (err error) {
	defer func() {
		if p := recover(); p != nil { // the library trusts its input, and the file may have changed since it was hashed
			err = fmt.Errorf("%w: %v", ErrDamaged, p)
		}
	}()
	p, err := cached(&d.cache, cacheKey{hash: f.Hash, kind: cachedFooter}, func() (*parquet.File, int, error) {
		p, err := parquet.OpenFile(fileAt{d.fs, d.path(f)}, f.Bytes, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true), parquet.ReadBufferSize(readBufferBytes))
		if err != nil {
			return nil, 0, err
		}
		index, _ := p.Lookup(indexKey)
		return p, len(index) + footerGroupBytes*len(p.RowGroups()), nil
	})
	if err != nil {
		return err
	}
	return use(p)
}

// Export copies a segment's file to w. If the error is an UnavailableError, w may have got wrong bytes.
func (d *Dir) Export(ctx context.Context, f *File, w io.Writer) error {
	file, err := d.openChecked(ctx, f) // first, because what is written cannot be taken back
	if err != nil {
		return err
	}
	defer file.Close()
	err = f.Copy(w, io.NewSectionReader(file, 0, f.Bytes))
	if errors.Is(err, ErrDamaged) {
		return &UnavailableError{*f, err}
	}
	return err
}

// openChecked opens a file that it has just hashed. An open file stays readable if the cache evicts it.
func (d *Dir) openChecked(ctx context.Context, f *File) (file vfs.File, err error) {
	defer d.use(f)()
	for range 2 { // it may have been evicted in between
		if err := d.Check(ctx, f); err != nil {
			return nil, err
		}
		if file, err = d.fs.Open(d.path(f)); err == nil {
			return file, nil
		}
	}
	return nil, &UnavailableError{*f, err}
}

// ReadAt reads from this node's copy of a file as it is, and fetches nothing.
func (d *Dir) ReadAt(f *File, b []byte, offset int64) (int, error) {
	return fileAt{d.fs, d.path(f)}.ReadAt(b, offset)
}
