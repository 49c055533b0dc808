package input

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	blockBytes = 64 << 10 // converted at a time
	bom        = "\ufeff"
	howToSave  = "save the file as UTF-8 text (in Excel, as CSV UTF-8)"
)

// Error says why a file's content is refused. It never repeats the content.
type Error struct {
	Line int // from 1; 0: the file as a whole
	Why  string

	IsTooLarge bool // the file as a whole exceeds its limit
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Why
	}
	return fmt.Sprintf("line %d %s", e.Line, e.Why)
}

// Sentences returns Why for a message that stands alone. It leaves the line's number to the caller.
func (e *Error) Sentences() string {
	why := strings.Replace(e.Why, ": save ", ". Save ", 1) + "."
	if e.Line == 0 {
		return "The file " + strings.TrimPrefix(why, "it ")
	}
	return "The line " + why
}

// ReadAll returns the Text of r. It refuses more than limit bytes of text.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(Text(r), int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > limit {
		return nil, &Error{Why: "it is too large: the limit is " + size(limit), IsTooLarge: true}
	}
	return text, nil
}

// ReadFile is ReadAll of a file.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadAll(f, limit)
}

func size(n int) string {
	if n%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d bytes", n)
}

// Text returns r as UTF-8 without a byte order mark and with \n for each line end. r may be UTF-8, or
// UTF-16 with a byte order mark, and compressed with gzip. No other encoding can be told from its
// bytes, so any other is refused. Lines are passed on as they arrive, in constant memory. Errors:
// *Error, and those of r.
func Text(r io.Reader) io.Reader { return &text{from: r} }

type text struct {
	from    io.Reader
	blocks  *bufio.Scanner
	isUTF16 bool
	lines   int  // that have ended
	afterCR bool // the last block ended with \r
	buffer  []byte
	ready   []byte // of buffer
	err     error
}

func (t *text) Read(p []byte) (int, error) {
	if t.blocks == nil && t.err == nil {
		t.err = t.open()
	}
	for len(t.ready) == 0 {
		if t.err != nil {
			return 0, t.err
		}
		t.buffer = t.buffer[:0]
		t.err = t.next()
		t.ready = t.buffer
	}
	n := copy(p, t.ready)
	t.ready = t.ready[n:]
	return n, nil
}

// notText has the first bytes of files that are often given for text.
var notText = map[string]string{
	"PK\x03\x04":       "a zip archive or a workbook",
	"\xd0\xcf\x11\xe0": "an .xls or password-protected Office file",
	"%PDF":             "a PDF",
	"PAR1":             "a Parquet file",
	"\x28\xb5\x2f\xfd": "compressed with zstd",
	"\xfd7zX":          "compressed with xz",
	"\xff\xfe\x00\x00": "UTF-32",
	"\x00\x00\xfe\xff": "UTF-32",
}

// open looks at the first bytes.
func (t *text) open() error {
	in := bufio.NewReader(t.from)
	head, err := in.Peek(4)
	if bytes.HasPrefix(head, []byte("\x1f\x8b")) {
		in = bufio.NewReader(&gunzip{from: in})
		head, err = in.Peek(4)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if kind, is := notText[string(head)]; is {
		return &Error{Why: "it is " + kind + ": save it as UTF-8 text"}
	}
	t.isUTF16 = bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff"))
	// As BOMOverride's fallback, the validator would not see what follows the mark of UTF-8.
	t.blocks = bufio.NewScanner(transform.NewReader(in, transform.Chain(unicode.BOMOverride(transform.Nop), encoding.UTF8Validator)))
	t.blocks.Buffer(make([]byte, 4<<10), blockBytes)
	t.blocks.Split(wholeLines)
	return nil
}

// gunzip says of its errors that they are the compression's.
type gunzip struct {
	from io.Reader
	r    *gzip.Reader
}

func (g *gunzip) Read(p []byte) (n int, err error) {
	if g.r == nil {
		g.r, err = gzip.NewReader(g.from)
	}
	if err == nil {
		n, err = g.r.Read(p)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = &Error{Why: fmt.Sprintf("it is compressed with gzip, and incomplete or damaged (%v)", err)}
	}
	return n, err
}

// wholeLines cuts off all lines that have ended. It cuts a long line between two characters.
func wholeLines(data []byte, atEOF bool) (advance int, block []byte, _ error) {
	n := bytes.LastIndexAny(data, "\r\n") + 1
	switch {
	case n > 0:
	case atEOF:
		n = len(data)
	case len(data) == blockBytes:
		for n = len(data) - 1; n > len(data)-utf8.UTFMax && !utf8.RuneStart(data[n]); {
			n--
		}
	}
	if n == 0 {
		return 0, nil, nil
	}
	return n, data[:n], nil
}

// next puts a block into the buffer, up to its first fault.
func (t *text) next() error {
	if !t.blocks.Scan() {
		return cmp.Or(t.readError(), io.EOF)
	}
	block := t.blocks.Bytes()
	last := block[len(block)-1]
	if err := t.readError(); err != nil && last != '\n' && last != '\r' {
		return err // the rest of this line is missing
	}
	if t.afterCR {
		block = bytes.TrimPrefix(block, []byte("\n"))
	}
	t.afterCR = last == '\r'
	if bytes.IndexByte(block, '\r') >= 0 {
		block = bytes.ReplaceAll(bytes.ReplaceAll(block, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	for line := range bytes.Lines(block) {
		if bytes.IndexByte(line, 0) >= 0 {
			return t.refuseLine("has binary data, or is UTF-16 without a byte order mark")
		}
		if t.isUTF16 && bytes.ContainsRune(line, utf8.RuneError) { // the decoder replaces what is damaged
			return t.refuseLine("is not valid UTF-16")
		}
		// Files that were joined have a mark at the start of each.
		t.buffer = append(t.buffer, bytes.TrimPrefix(line, []byte(bom))...)
		if line[len(line)-1] == '\n' {
			t.lines++
		}
	}
	return nil
}

// readError returns the error that has ended the blocks, or nil.
func (t *text) readError() error {
	err := t.blocks.Err()
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		return t.refuseLine("is not UTF-8")
	}
	return err
}

// refuseLine returns the error for the present line.
func (t *text) refuseLine(why string) error {
	return &Error{Line: t.lines + 1, Why: why + ": " + howToSave}
}
