package input

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"
)

// An account's help text and link end up in terminals and in pages, so they must not move a cursor, reverse the text
// around them, or run a script.

// CheckHelpText returns why a text is not one plain line, or nil.
func CheckHelpText(text string) error {
	for _, r := range text {
		if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return fmt.Errorf("has the control character %U; write one line of plain text", r)
		}
	}
	return nil
}

// CheckHelpURL returns why a link may not be shown, or nil. An empty link is none.
func CheckHelpURL(link string) error {
	if link == "" {
		return nil
	}
	u, err := url.Parse(link)
	isWeb := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	switch {
	case !isWeb || u.Hostname() == "":
		return errors.New("must be an http or https link, such as https://wiki.example/ai")
	case u.User != nil:
		return errors.New("has a user name or password, which every caller would see; remove it")
	case strings.ContainsFunc(link, unicode.IsSpace):
		return errors.New("has a space; write it as %20")
	}
	return CheckHelpText(link)
}
