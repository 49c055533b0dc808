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
//
// A file that was stamped or saved again keeps its old pages beside the new ones, so a consistent tree's count wins.
const (
	maxPDFBytes      = 32 << 20 // that are read of a file
	maxInflatedBytes = 16 << 20 // of all object streams of a request's files
	maxInflation     = 32       // of one file's, as a multiple of its size
	maxNames         = 1 << 20  // that are looked at in a request's files, which takes most of the time
	maxNamesAByte    = 2        // of the file
	maxDepth         = 16       // of the dictionaries that are told apart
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

	ofRoot       int64 // the highest Count of a root
	inconsistent bool  // a node of the tree has no Count that can be read, or more Kids than that

	namesLeft int64

	inflater io.ReadCloser
	inflated io.LimitedReader
	objects  *bufio.Reader // of inflated
}

// countPages returns the pages of a PDF of that size. Unless it is sure, there may be more. most also has the
// pages that its tree does not count.
func countPages(file io.Reader, size int64, before Work) (pages, most int64, sure bool, took Work) {
	allowed := Work{
		names:         max(0, min(maxNames-before.names, maxNamesAByte*size)),
		inflatedBytes: max(0, min(maxInflatedBytes-before.inflatedBytes, maxInflation*size)),
	}
	c := pageCounter{namesLeft: allowed.names, inflated: io.LimitedReader{N: allowed.inflatedBytes}}
	c.scan(bufio.NewReader(io.LimitReader(file, maxPDFBytes)))
	took = Work{names: allowed.names - c.namesLeft, inflatedBytes: allowed.inflatedBytes - c.inflated.N}
	most = max(c.pages, c.stated)
	sure = most > 0 && !c.unread && size <= maxPDFBytes
	hasWholeTree := c.ofRoot > 0 && c.ofRoot == c.stated && !c.inconsistent
	if sure && hasWholeTree {
		return c.stated, most, true, took
	}
	return most, most, sure, took
}

// dictionary is what the names of one dictionary have said.
type dictionary struct {
	isTree, hasParent bool
	count, kids       int64
	inKids            bool // its last name was Kids
}

// nesting has the open dictionaries. It is a ring, so that stray brackets in a stream's data do no lasting harm.
type nesting struct {
	open  [maxDepth]dictionary
	depth uint
	last  byte // that may be the first of two brackets
}

func (n *nesting) innermost() *dictionary { return &n.open[n.depth%maxDepth] }

// readBetweenNames opens and closes dictionaries, and counts the references among Kids.
func (c *pageCounter) readBetweenNames(text []byte, n *nesting) {
	for _, b := range text {
		isDouble := b == n.last
		n.last = b
		switch {
		case b == '<' && isDouble:
			n.depth++
			*n.innermost(), n.last = dictionary{}, 0
		case b == '>' && isDouble:
			c.addNode(n.innermost())
			*n.innermost(), n.last = dictionary{}, 0
			n.depth--
		case b == 'R' && n.innermost().inKids:
			n.innermost().kids++
		}
	}
}

// addNode takes in a dictionary that has ended, if it is of the tree. Bookmarks have a Count, too.
func (c *pageCounter) addNode(d *dictionary) {
	switch {
	case !d.isTree:
	case d.kids > d.count:
		c.inconsistent = true
	case d.kids > 0 && !d.hasParent:
		c.ofRoot = max(c.ofRoot, d.count)
	}
}

func (c *pageCounter) scan(r *bufio.Reader) {
	var dictionaries nesting
	var afterType bool
	var plain [lookAhead]byte
	for {
		between, err := r.ReadSlice('/')
		c.readBetweenNames(between, &dictionaries)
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
		open := dictionaries.innermost()
		open.inKids = false
		switch string(appendPlainName(plain[:0], name)) {
		case "Type":
			afterType = true
		case "Page":
			if isType {
				c.pages++
			}
		case "Pages":
			open.isTree = open.isTree || isType
		case "Kids":
			open.inKids = true
		case "Parent":
			open.hasParent = true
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
