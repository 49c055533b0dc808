package input

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The hazard: one person chooses an id, and another pastes it into a shell as part of a command that Bursar has offered.

// Command returns a command of bursar for people to paste. Each word %s of the pattern takes the next value, which stays one
// argument and is never read as a flag. The pattern has its arguments before its flags:
//
//	Command("ledger list %s --model %s", "a|b", "-x") = bursar ledger list 'a|b' --model=-x
//	Command("ledger list %s --late", "-a")            = bursar ledger list --late -- -a
func Command(pattern string, values ...string) string {
	words := strings.Fields(pattern)
	firstValue := slices.Index(words, "%s")
	var path, arguments, flags []string
	needsSeparator := false
	for i, word := range words {
		isFlag := strings.HasPrefix(word, "--")
		looksLikeFlag := false
		if word == "%s" {
			looksLikeFlag = strings.HasPrefix(values[0], "-")
			word = ShellWord(values[0])
			values = values[1:]
		}
		switch {
		case looksLikeFlag && len(flags) > 0:
			flags[len(flags)-1] += "=" + word
		case isFlag || len(flags) > 0:
			flags = append(flags, word)
		case i < firstValue:
			path = append(path, word)
		default:
			arguments = append(arguments, word)
			needsSeparator = needsSeparator || looksLikeFlag
		}
	}
	rest := slices.Concat(arguments, flags)
	if needsSeparator {
		rest = slices.Concat(flags, []string{"--"}, arguments)
	}
	return strings.Join(slices.Concat([]string{"bursar"}, path, rest), " ")
}

// plainWord matches what no shell expands. zsh expands a word that begins with an equals sign.
var plainWord = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`)

// ShellWord quotes a text for a POSIX shell, if it needs that. Characters that could control the terminal are escaped,
// in the form $'…', which bash, zsh and ksh read.
func ShellWord(text string) string {
	notPrintable := func(r rune) bool { return !unicode.IsPrint(r) }
	if plainWord.MatchString(text) {
		return text
	}
	if utf8.ValidString(text) && !strings.ContainsFunc(text, notPrintable) {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var out strings.Builder
	out.WriteString("$'")
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\'' || r == '\\':
			out.WriteString(`\` + text[:size])
		case notPrintable(r) || r == utf8.RuneError && size == 1:
			for _, b := range []byte(text[:size]) {
				fmt.Fprintf(&out, `\x%02x`, b)
			}
		default:
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String() + "'"
}
