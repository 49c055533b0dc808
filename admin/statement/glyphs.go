package statement

import (
	"cmp"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/image/font/sfnt"
	"golang.org/x/text/unicode/bidi"
	"golang.org/x/text/unicode/norm"

	"github.com/bursar-dev/bursar/client"
)

// The font of the PDF: Latin, Greek, Cyrillic, Armenian, Georgian and some more, and many symbols.
var (
	//go:embed font/DejaVuSansCondensed.ttf.gz
	regularFile string
	//go:embed font/DejaVuSansCondensed-Bold.ttf.gz
	boldFile string

	regularFont, boldFont = unzipped(regularFile), unzipped(boldFile)
)

// unzipped unpacks a font at its first use.
func unzipped(file string) func() []byte {
	return sync.OnceValue(func() (font []byte) {
		r, err := gzip.NewReader(strings.NewReader(file))
		if err == nil {
			font, err = io.ReadAll(r)
		}
		if err != nil {
			panic("the embedded font is damaged: " + err.Error())
		}
		return font
	})
}

// parsedFonts are both, to look glyphs up in. They are immutable.
var parsedFonts = sync.OnceValue(func() (fonts [2]*sfnt.Font) {
	for i, data := range [][]byte{regularFont(), boldFont()} {
		f, err := sfnt.Parse(data)
		if err != nil {
			panic("the embedded font is damaged: " + err.Error())
		}
		fonts[i] = f
	}
	return fonts
})

// lastPlain is the end of the plane that a PDF font of one plane has.
const lastPlain = 0xffff

// glyphs tells which characters the font can show. It is not safe for concurrent use.
type glyphs struct {
	buffer sfnt.Buffer
	known  map[rune]bool
}

// has reports whether a character is shown as it is: both fonts have it, and it needs neither shaping nor
// another direction than left to right.
func (g *glyphs) has(r rune) bool {
	if is, ok := g.known[r]; ok {
		return is
	}
	is := r <= lastPlain && unicode.IsPrint(r) && !unicode.Is(unicode.Mn, r)
	if p, _ := bidi.LookupRune(r); p.Class() == bidi.R || p.Class() == bidi.AL || p.Class() == bidi.AN {
		is = false
	}
	for _, f := range parsedFonts() {
		if is {
			i, err := f.GlyphIndex(&g.buffer, r)
			is = err == nil && i != 0
		}
	}
	if g.known == nil {
		g.known = map[rune]bool{}
	}
	if len(g.known) < lastPlain {
		g.known[r] = is
	}
	return is
}

// UnprintableError is a name with a character that the PDF's font cannot show.
type UnprintableError struct{ Name string }

func (e UnprintableError) Error() string {
	return fmt.Sprintf("The PDF's font cannot print %.80q. Download the statement as HTML, and print it from a browser.", e.Name)
}

// checkNames refuses a statement whose parties, note, entities or groups the font cannot show. Models and reasons are
// left to shown, because one caller's text must not cost an account its PDF.
func checkNames(s *client.Statement) error {
	names := []string{s.EntityName, s.Invoice.TaxNote}
	for _, p := range []*client.Party{&s.Invoice.Seller, &s.Invoice.Buyer} {
		names = append(names, p.Name, p.TaxID, p.Contact)
		names = append(names, p.Address...)
	}
	for _, row := range s.Usage {
		names = append(names, row.Name, *cmp.Or(row.Group, new("")))
	}
	for _, row := range s.Adjustments {
		names = append(names, row.Name, *cmp.Or(row.Group, new("")))
	}
	var g glyphs
	isMissing := func(r rune) bool { return !unicode.IsSpace(r) && !g.has(r) }
	for _, name := range names {
		if strings.ContainsFunc(norm.NFC.String(name), isMissing) {
			return UnprintableError{name}
		}
	}
	return nil
}

// shown writes a text so that the font can show it. What it cannot show is spelled in code points, so
// that nothing is lost or looks like something else: "東京 Ltd" is "[U+6771 U+4EAC] Ltd".
func (g *glyphs) shown(s string) string {
	var b strings.Builder
	open := false
	for _, r := range norm.NFC.String(strings.ToValidUTF8(s, "\ufffd")) {
		if unicode.IsSpace(r) {
			r = ' '
		}
		if g.has(r) {
			if open {
				b.WriteByte(']')
				open = false
			}
			b.WriteRune(r)
			continue
		}
		if open {
			b.WriteByte(' ')
		} else {
			b.WriteByte('[')
			open = true
		}
		fmt.Fprintf(&b, "U+%04X", r)
	}
	if open {
		b.WriteByte(']')
	}
	return b.String()
}
