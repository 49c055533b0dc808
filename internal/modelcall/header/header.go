package header

import (
	"errors"
	"fmt"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
)

// Limits of the headers that Bursar adds to its requests.
const (
	maxHeaders     = 32
	maxHeaderBytes = 8 << 10 // of names and values together
)

var headerName = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// Check returns the first thing that is wrong with the form of headers that Bursar is to send. The error has no
// value, and no name that may be a secret in the wrong place.
func Check(headers map[string]string) error {
	size, seen := 0, map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		canonical, value := textproto.CanonicalMIMEHeaderKey(name), headers[name]
		switch {
		case !headerName.MatchString(name):
			return errors.New("a name has characters that are not allowed in a header's name. Use a name such as X-Name")
		case strings.TrimSpace(value) == "":
			return errors.New("a header has no value. Give each header a name and a value")
		case seen[canonical]:
			return fmt.Errorf("%s is listed twice", canonical)
		case strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r == 0x7f }):
			return fmt.Errorf("the value of %s has a line break or a control character in it", canonical)
		}
		size += len(name) + len(value)
		seen[canonical] = true
	}
	if len(headers) > maxHeaders || size > maxHeaderBytes {
		return fmt.Errorf("there are too many, or they are too long. Give at most %d headers, of %d bytes together", maxHeaders, maxHeaderBytes)
	}
	return nil
}
