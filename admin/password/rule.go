package password

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// MaxBytes is the longest password.
const MaxBytes = 256

// Rule says which passwords are good. There is no rule about kinds of characters, which make people write
// passwords down (NIST SP 800-63B).
type Rule struct {
	Min    int      // characters
	Taken  []string // that are no secret: the email, names of accounts
	Advice string   // what helps, if the password is too short; may be empty
}

// Check returns what is wrong with a password, or "".
func (r Rule) Check(password string) string {
	password = norm.NFC.String(password)
	switch n := utf8.RuneCountInString(password); {
	case !utf8.ValidString(password):
		return "The password has characters that are not valid UTF-8. Choose another."
	case len(password) > MaxBytes:
		return fmt.Sprintf("The password is too long: it has %d bytes, and the limit is %d. Choose a shorter one.", len(password), MaxBytes)
	case n < r.Min:
		return fmt.Sprintf("The password is too short. Use at least %d characters (it has %d), such as four unrelated words.%s", r.Min, n, r.Advice)
	}
	for _, taken := range r.Taken {
		if taken != "" && strings.EqualFold(strings.TrimSpace(password), taken) {
			return "The password is your email address, your name or an account's name, which others know. Choose another."
		}
	}
	if isGuessable(password, r.Taken) {
		return "The password is easy to guess: it is a common password, a name, a keyboard pattern or a repetition. Choose another, such as four unrelated words."
	}
	return ""
}

// Characters counts a password's characters, as Check does.
func Characters(password string) int { return utf8.RuneCountInString(norm.NFC.String(password)) }
