package attachment

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"encoding/hex"
	"io"
	"strconv"
)

// A PDF has a dictionary of /Type /Page for each page, below a tree of /Type /Pages whose root has their /Count. Both may
// be in compressed object streams (ISO 32000-1, 7.7.3 and 7.5.7). One pass over the names finds them. It follows no
// reference, so no file can make it loop.
const (
	maxPDFBytes      = 32 << 20 // that are read of a file
	maxInflatedBytes = 16 << 20 // of all object streams of a request's files
	maxInflation     = 32       // of one file's, as a multiple of its size
	maxNames         = 1 << 20  // that are looked at in a request's files, which takes most of the time
	maxNamesAByte    = 2        // of the file
	maxPages         = 1 << 20

	lookAhead  = 48 // bytes for a name and its number
	whiteSpace = " \t\r\n\f\x00"
)

// Work is what reading the files of one request has taken so far. They share one allowance, since each may unpack to
// many times its size. When it is used up, a file's size decides.
type Work struct{ names, inflatedBytes int64 }

// Add adds the work of further files.
func (w *Work) Add(more Work) {
	w.names += more.names
	w.inflatedBytes += more.inflatedBytes
}

// pageCounter is the state of that pass.
type pageCounter struct {
	pages  int64 // dictionaries; an edited file may have a page twice
	stated int64 // the highest Count in the tree
	unread bool  // some object stream is encrypted, damaged or too large

	namesLeft int64

	inflater io.ReadCloser
	inflated io.LimitedReader
	objects  *bufio.Reader // of inflated
}

// countPages returns the pages of a PDF of that size. Unless it is sure, there may be more.
func countPages(file io.Reader, size int64, before Work) (pages int64, sure bool, took Work) {
	allowed := Work{
		names:         max(0, min(maxNames-before.names, maxNamesAByte*size)),
		inflatedBytes: max(0, min(maxInflatedBytes-before.inflatedBytes, maxInflation*size)),
	}
	c := pageCounter{namesLeft: allowed.names, inflated: io.LimitedReader{N: allowed.inflatedBytes}}
	c.scan(bufio.NewReader(io.LimitReader(file, maxPDFBytes)))
	took = Work{names: allowed.names - c.namesLeft, inflatedBytes: allowed.inflatedBytes - c.inflated.N}
	pages = max(c.pages, c.stated)
	return pages, pages > 0 && !c.unread && size <= maxPDFBytes, took
}

// dictionary is what the names since the last ">>" have said.
type dictionary struct {
	isTree bool
	count  int64
}

func (c *pageCounter) scan(r *bufio.Reader) {
	var open dictionary
	var afterType bool
	var plain [lookAhead]byte
	for {
		between, err := r.ReadSlice('/')
		if bytes.Contains(between, []byte(">>")) { // bookmarks have a Count, too
			open = dictionary{}
		}
		if err == bufio.ErrBufferFull {
			continue
		}
		if err != nil {
			c.unread = c.unread || err != io.EOF
			return
		}
		if c.namesLeft == 0 {
			c.unread = true
			return
		}
		c.namesLeft--
		ahead, _ := r.Peek(lookAhead) // the file may end within it
		name, rest := cutWord(ahead)
		isType := afterType
		afterType = false
		switch string(appendPlainName(plain[:0], name)) {
		case "Type":
			afterType = true
		case "Page":
			if isType {
				c.pages++
			}
		case "Pages":
			open.isTree = open.isTree || isType
		case "Count":
			open.count = directNumber(rest)
		case "ObjStm":
			if isType && r != c.objects && !c.unread { // after a failure the size decides
				c.scanObjectStream(r)
			}
		}
		if open.isTree {
			c.stated = max(c.stated, open.count)
		}
	}
}

// scanObjectStream reads the stream whose dictionary r is in.
func (c *pageCounter) scanObjectStream(r *bufio.Reader) {
	skipToStream(r)
	if first, _ := r.Peek(2); len(bytes.Trim(first, "0123456789 ")) == 0 { // it is not compressed, so the pass goes on into it
		return
	}
	var err error
	if c.inflater == nil {
		c.inflater, err = zlib.NewReader(r)
	} else {
		err = c.inflater.(zlib.Resetter).Reset(r, nil)
	}
	if err != nil {
		c.unread = true
		return
	}
	if c.objects == nil {
		c.objects = bufio.NewReader(&c.inflated)
	}
	c.inflated.R = c.inflater
	c.objects.Reset(&c.inflated)
	c.scan(c.objects)
	c.unread = c.unread || c.inflated.N == 0
}

func skipToStream(r *bufio.Reader) {
	for {
		line, err := r.ReadSlice('\n')
		if err != nil || bytes.HasSuffix(bytes.TrimRight(line, whiteSpace), []byte("stream")) {
			return
		}
	}
}

func cutWord(b []byte) (word, rest []byte) {
	for i, c := range b {
		switch c {
		case ' ', '\t', '\r', '\n', '\f', 0, '/', '<', '>', '[', ']', '(', ')', '%':
			return b[:i], bytes.TrimLeft(b[i:], whiteSpace)
		}
	}
	return b, nil
}

// appendPlainName undoes escapes, as in P#61ge.
func appendPlainName(to, name []byte) []byte {
	for i := 0; i < len(name); i++ {
		to = append(to, name[i])
		if name[i] != '#' || i+3 > len(name) {
			continue
		}
		if _, err := hex.Decode(to[len(to)-1:], name[i+1:i+3]); err == nil {
			i += 2
		}
	}
	return to
}

// directNumber returns the number with which b begins, or 0 if that is a reference to an object.
func directNumber(b []byte) int64 {
	digits, rest := cutWord(b)
	if bytes.HasPrefix(rest, []byte("0 R")) {
		return 0
	}
	n, _ := strconv.ParseInt(string(digits), 10, 64) // what is no number counts nothing
	return min(n, maxPages)
}
