package input

import (
	"net/url"
	"strings"
	"unicode"

	"github.com/bursar-dev/bursar/internal/message"
)

// An account's help text and link end up in terminals and in pages, so they must not move a cursor, reverse the text
// around them, or run a script.

// CheckHelpText returns why a text is not one plain line, or nil.
func CheckHelpText(text string) error {
	for _, r := range text {
		if unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control) {
			return message.New("The help text has the control character %U. Write one line of plain text.", r)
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
		return message.New("The help link must be an http or https URL, such as https://wiki.example/ai.")
	case u.User != nil:
		return message.New("The help link has a user name or password, which every caller would see. Remove it.")
	case strings.ContainsFunc(link, unicode.IsSpace):
		return message.New("The help link has a space. Write it as %%20.")
	}
	return CheckHelpText(link)
}
