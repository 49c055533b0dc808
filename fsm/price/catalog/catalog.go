package catalog

import (
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"time"
)

//go:embed catalog.txt
var text string

// Catalog is a text in the compact form of package price, with what its first lines say.
type Catalog struct {
	Serial uint64 // a newer catalog has a higher one
	Source string // where its facts are from
	Text   string
}

// Builtin returns the catalog of this program.
func Builtin() Catalog { return Read(text) }

// published has the day on which each source was read. The text lacks it, so that it is known of older catalogs too.
var published = map[string]string{
	"LiteLLM 1.114.2": "2026-12-26",
	"LiteLLM 1.115.1": "2026-12-30",
	"LiteLLM 1.116.0": "2027-01-04",
	"LiteLLM 1.117.1": "2027-01-10",
}

// Published returns the date of the prices from a source, or nil if this program does not know the source.
func Published(source string) *time.Time {
	day, err := time.Parse(time.DateOnly, published[source])
	if err != nil {
		return nil
	}
	return &day
}

const (
	serialLine = "# serial: "
	sourceLine = "# source: "
)

// Read returns the catalog with a text. Its serial is 0 if the text has none.
func Read(text string) Catalog {
	c := Catalog{Text: text}
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			break
		}
		if rest, ok := strings.CutPrefix(line, serialLine); ok {
			c.Serial, _ = strconv.ParseUint(rest, 10, 64)
		} else if rest, ok := strings.CutPrefix(line, sourceLine); ok {
			c.Source = rest
		}
	}
	return c
}

// Header returns the first lines of a catalog's text.
func Header(serial uint64, source string) string {
	return fmt.Sprintf("# Made by cmd/pricecatalog; do not edit. fsm/price/compact.go explains the form.\n%s%d\n%s%s\n", serialLine, serial, sourceLine, source)
}
