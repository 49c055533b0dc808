package segment

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/gzip"
)

// Row is a ledger line in a segment. docs/backups.md explains the columns.
type Row struct {
	Seq      int64             `parquet:"seq,delta"`
	Account  string            `parquet:"account,dict"`
	EventID  string            `parquet:"event_id"`
	Kind     string            `parquet:"kind,dict"`
	Corrects int64             `parquet:"corrects,delta"`
	At       int64             `parquet:"at,timestamp(millisecond),delta"`
	Settled  int64             `parquet:"settled_at,timestamp(millisecond),delta"`
	Chain    []string          `parquet:"chain,list,dict"`
	Key      string            `parquet:"key,dict"`
	Member   string            `parquet:"member,dict"`
	Model    string            `parquet:"model,dict"`
	Subjects map[string]string `parquet:"subjects"`
	Events   int64             `parquet:"events,dict"`
	USD      int64             `parquet:"usd"`
	Usage    map[string]int64  `parquet:"usage"`
	Shares   []Share           `parquet:"models,list"`
	Hash     [32]byte          `parquet:"hash,uncompressed"`
	Line     []byte            `parquet:"line"` // the stored line, without its event ID and its hash
}

// Share is what a call with several models adds under one of them.
type Share struct {
	Model  string           `parquet:"model,dict"`
	USD    int64            `parquet:"usd"`
	Events int64            `parquet:"events"`
	Usage  map[string]int64 `parquet:"usage"`
}

// A row group ends at either bound. One is decompressed to read any of its lines.
const (
	maxGroupLines = 4096
	maxGroupBytes = 2 << 20
	gzipLevel     = 4
)

// Writer writes one segment. It is for one goroutine.
type Writer struct {
	dir   *Dir
	temp  *tempFile
	hash  hash.Hash
	to    rowWriter
	file  File
	index [sections][]byte

	group         Group
	bytes         int
	terms, events []uint64
}

// rowWriter is a *parquet.GenericWriter[Row]. If Writer named that type, every importer would compile it again.
type rowWriter interface {
	Write(rows []Row) (int, error)
	SetKeyValueMetadata(key, value string)
	Flush() error
	Close() error
}

// Create begins the segment of an account's lines from one on. Call Finish, or Discard.
func (d *Dir) Create(account string, from uint64) (*Writer, error) {
	temp, err := d.createTemp(0)
	if err != nil {
		return nil, err
	}
	w := &Writer{dir: d, temp: temp, hash: sha256.New(), file: File{Account: account, From: from, Through: from - 1}}
	w.to = parquet.NewGenericWriter[Row](io.MultiWriter(w.hash, temp), parquet.Compression(&gzip.Codec{Level: gzipLevel}),
		parquet.SkipPageBounds("line"), parquet.SkipPageBounds("hash"), parquet.CreatedBy("bursar", "", ""))
	return w, nil
}

// Add writes the next line, and keeps nothing of it. terms are the keys under which queries look for the line.
func (w *Writer) Add(r *Row, terms []uint64) error {
	seq := uint64(r.Seq)
	if seq != w.file.Through+1 {
		return fmt.Errorf("line %d follows line %d", seq, w.file.Through)
	}
	if _, err := w.to.Write([]Row{*r}); err != nil {
		return err
	}
	if len(w.events) == 0 {
		w.group, w.bytes = Group{FirstAt: r.At, LastAt: r.At}, 0
	}
	w.file.Through, w.bytes = seq, w.bytes+len(r.Line)
	w.group = Group{Through: seq, FirstAt: min(w.group.FirstAt, r.At), LastAt: max(w.group.LastAt, r.At)}
	w.terms, w.events = append(w.terms, terms...), append(w.events, Key([]byte(r.EventID)))
	if len(w.events) < maxGroupLines && w.bytes < maxGroupBytes {
		return nil
	}
	return w.endGroup()
}

func (w *Writer) endGroup() error {
	if len(w.events) == 0 {
		return nil
	}
	w.index[sectionGroups] = appendGroup(w.index[sectionGroups], w.group)
	w.index[sectionTerms] = appendFilter(w.index[sectionTerms], newFilter(w.terms, termFilterBytes))
	w.index[sectionEvents] = appendFilter(w.index[sectionEvents], newFilter(w.events, eventFilterBytes))
	w.terms, w.events = w.terms[:0], w.events[:0]
	return w.to.Flush()
}

// Finish makes the file durable in the directory.
func (w *Writer) Finish(subtotals []byte) (File, error) {
	if err := w.endGroup(); err != nil {
		return File{}, err
	}
	w.index[sectionSubtotals] = compress(subtotals)
	index := encodeIndex(&w.file, w.index)
	w.file.IndexBytes, w.file.IndexHash = int64(len(index)), sha256.Sum256(index)
	w.to.SetKeyValueMetadata(indexKey, base64.StdEncoding.EncodeToString(index))
	if err := w.to.Close(); err != nil {
		return File{}, err
	}
	w.file.Bytes, w.file.Hash = w.temp.bytes, [32]byte(w.hash.Sum(nil))
	return w.file, w.dir.install(w.temp, &w.file)
}

// Discard removes a file that was not finished. After Finish it does nothing.
func (w *Writer) Discard() { w.temp.discard() }
