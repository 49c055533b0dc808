package input

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

const (
	blockBytes = 64 << 10 // converted at a time
	// maxAccents is how many bytes above ASCII follow one another in Windows-1252. Longer runs are
	// words in another alphabet.
	maxAccents = 4
	bom        = "\ufeff"
)

// Error says why a file's content is refused. It never repeats the content.
type Error struct {
	Line int // from 1; 0: the file as a whole
	Why  string
}

func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Why
	}
	return fmt.Sprintf("line %d %s", e.Line, e.Why)
}

// ReadAll returns the Text of r. It refuses more than limit bytes of text.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(Text(r), int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > limit {
		return nil, &Error{Why: "it is too large: the limit is " + size(limit)}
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

// Text returns r as UTF-8 without a byte order mark and with \n for each line end. r may be UTF-8,
// UTF-16 or Windows-1252, and compressed with gzip. Lines are passed on as they arrive, in constant
// memory. Errors: *Error, and those of r.
func Text(r io.Reader) io.Reader { return &text{from: r} }

type encoding int

const (
	ascii encoding = iota // so far
	utf8Text
	utf16Text
	windows1252
)

type text struct {
	from     io.Reader
	blocks   *bufio.Scanner
	encoding encoding
	lines    int  // that have ended
	afterCR  bool // the last block ended with \r
	buffer   []byte
	ready    []byte // of buffer
	err      error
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
	from := io.Reader(in)
	switch h := string(head) + "...."; {
	case h[:2] == "\xff\xfe", h[0] != 0 && h[1] == 0 && h[3] == 0:
		t.encoding, from = utf16Text, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder().Reader(in)
	case h[:2] == "\xfe\xff", h[0] == 0 && h[1] != 0 && h[2] == 0:
		t.encoding, from = utf16Text, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder().Reader(in)
	}
	t.blocks = bufio.NewScanner(from)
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

// next converts a block into the buffer, up to its first fault.
func (t *text) next() error {
	if !t.blocks.Scan() {
		if err := t.blocks.Err(); err != nil {
			return err
		}
		return io.EOF
	}
	block := t.blocks.Bytes()
	last := block[len(block)-1]
	if err := t.blocks.Err(); err != nil && last != '\n' && last != '\r' {
		return err // the rest of this line is missing
	}
	if t.afterCR {
		block = bytes.TrimPrefix(block, []byte("\n"))
	}
	t.afterCR = last == '\r'
	if bytes.IndexByte(block, '\r') >= 0 {
		block = bytes.ReplaceAll(bytes.ReplaceAll(block, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	if plain(block) {
		t.buffer, t.lines = append(t.buffer, block...), t.lines+bytes.Count(block, []byte("\n"))
		return nil
	}
	for line := range bytes.Lines(block) {
		if why := t.convert(line); why != "" {
			return &Error{Line: t.lines + 1, Why: why + ": save the file as UTF-8 text"}
		}
		if line[len(line)-1] == '\n' {
			t.lines++
		}
	}
	return nil
}

// plain reports whether all encodings agree on what b says.
func plain(b []byte) bool {
	for _, c := range b {
		if c == 0 || c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// convert appends a line to the buffer, or says why not. The first line that is not ASCII decides
// the encoding, and the others must agree.
func (t *text) convert(line []byte) (why string) {
	valid := utf8.Valid(line)
	switch {
	case plain(line):
	case bytes.IndexByte(line, 0) >= 0:
		return "has binary data"
	case t.encoding == utf16Text:
		if bytes.ContainsRune(line, utf8.RuneError) {
			return "is not valid UTF-16"
		}
	case valid && t.encoding == windows1252, !valid && t.encoding == utf8Text:
		return "has another encoding than the lines before it"
	case valid:
		t.encoding = utf8Text
	case !western(line):
		return "is neither UTF-8 nor Windows-1252"
	default:
		t.encoding = windows1252
		for _, c := range line {
			t.buffer = utf8.AppendRune(t.buffer, charmap.Windows1252.DecodeByte(c))
		}
		return ""
	}
	// Files that were joined have a mark at the start of each.
	t.buffer = append(t.buffer, bytes.TrimPrefix(line, []byte(bom))...)
	return ""
}

// western reports whether a line that is not UTF-8 looks like Windows-1252, rather than like
// damaged UTF-8 or another code page.
func western(line []byte) bool {
	run := 0
	for _, c := range line {
		if run++; c < utf8.RuneSelf {
			run = 0
		}
		if run > maxAccents || charmap.Windows1252.DecodeByte(c) == utf8.RuneError {
			return false
		}
	}
	invalid, sequences := 0, 0
	for _, r := range string(line) {
		if r == utf8.RuneError {
			invalid++
		} else if r >= utf8.RuneSelf {
			sequences++
		}
	}
	return sequences <= invalid && !bytes.HasPrefix(line, []byte(bom))
}
