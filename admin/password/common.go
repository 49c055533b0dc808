package password

import (
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/trustelem/zxcvbn/frequency"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// commonPasswords are the 30,000 commonest passwords of public leaks, in lower case. Only the library's list is used: its
// estimator can take many seconds for a long password.
var commonPasswords = sync.OnceValue(func() []string {
	return sorting.Collect(slices.Values(frequency.FrequencyLists["passwords"]))
})

// keyRows are what people type in one sweep, forwards or backwards.
var keyRows = []string{
	"01234567890123456789",
	"abcdefghijklmnopqrstuvwxyz",
	"1234567890qwertyuiopasdfghjklzxcvbnm",
	"1qaz2wsx3edc4rfv5tgb6yhn7ujm8ik9ol0p",
	"qazwsxedcrfvtgbyhnujmikolp",
	"1q2w3e4r5t6y7u8i9o0p",
	"q1w2e3r4t5y6u7i8o9p0",
}

// minJoined is the length from which a password is also read as two pieces. The list has few passwords of that length,
// because people who need a long one join two short ones.
const minJoined = 12

// isGuessable reports whether a password is a piece that an attacker tries first, or a long one is two. names are pieces too.
func isGuessable(password string, names []string) bool {
	text := []rune(simplified(password))
	if trimmed := strings.TrimRightFunc(string(text), unicode.IsPunct); trimmed != string(text) && isGuessable(trimmed, names) {
		return true // a rule elsewhere has asked for a symbol
	}
	known := []string{"bursar"}
	for _, name := range names {
		local, _, _ := strings.Cut(name, "@")
		known = append(known, simplified(name), simplified(local))
	}
	isPiece := func(piece []rune) bool { return isCommon(piece) || slices.Contains(known, string(piece)) }
	if len(text) < minJoined {
		return isPiece(text)
	}
	for split := range text {
		if isPiece(text[:split]) && isPiece(text[split:]) {
			return true
		}
	}
	return false
}

// simplified returns a text in lower case and without spaces.
func simplified(text string) string {
	return strings.Join(strings.Fields(strings.ToLower(text)), "")
}

// isCommon reports whether a piece is at most one character, a common password, a row of keys or a repetition.
func isCommon(piece []rune) bool {
	if len(piece) <= 1 || isRepetition(piece) {
		return true
	}
	if _, isListed := slices.BinarySearch(commonPasswords(), string(piece)); isListed {
		return true
	}
	backwards := slices.Clone(piece)
	slices.Reverse(backwards)
	return slices.ContainsFunc(keyRows, func(row string) bool {
		return strings.Contains(row, string(piece)) || strings.Contains(row, string(backwards))
	})
}

// isRepetition reports whether a text has its beginning at least twice, and nothing else but a part of it.
func isRepetition(text []rune) bool {
	for period := 1; period <= len(text)/2; period++ {
		if slices.Equal(text[period:], text[:len(text)-period]) {
			return true
		}
	}
	return false
}
