package bill

import (
	"encoding/xml"
	"fmt"
	"io"
	"slices"
)

// errLongElement refuses XML that no spreadsheet program writes.
var errLongElement = fmt.Errorf("a row or another element is too long: it has more than %d bytes", maxRecord)

// elements streams the XML of a workbook's part. The decoder keeps an element and all start tags around it in memory,
// at many times their size. So together they may have maxRecord bytes.
type elements struct {
	*xml.Decoder
	bound *bounded
	open  []openTag // outermost first
}

// openTag is a start tag whose end has not been read.
type openTag struct {
	name  string
	bytes int // with the tags around it
}

func newElements(part io.Reader) *elements {
	bound := &bounded{r: part, left: maxRecord, past: errLongElement}
	return &elements{Decoder: xml.NewDecoder(bound), bound: bound}
}

// parent returns the tag around the element that next has decoded.
func (e *elements) parent() openTag {
	if len(e.open) == 0 {
		return openTag{}
	}
	return e.open[len(e.open)-1]
}

// next decodes the next element with one of the names. It returns io.EOF after the last.
func (e *elements) next(v any, names ...string) error {
	for {
		around, offset := e.parent().bytes, e.InputOffset()
		e.bound.left = maxRecord - around
		token, err := e.Token()
		if err != nil {
			return err
		}
		switch tag := token.(type) {
		case xml.StartElement:
			if slices.Contains(names, tag.Name.Local) {
				return e.DecodeElement(v, &tag)
			}
			e.open = append(e.open, openTag{tag.Name.Local, around + int(e.InputOffset()-offset)})
		case xml.EndElement: // the decoder refuses one without a start
			e.open = e.open[:len(e.open)-1]
		}
	}
}
