package provider

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestEstimateCountsWordsAndTheirParts(t *testing.T) {
	for text, want := range map[string]int64{
		"a": 1, "Zz": 1, "zZ": 2, "HTTPServer": 2, "camelCaseName": 3, "eightlet": 1, "nineslett": 2, "two words": 2, "@[`{": 3, "a@A[a`A{": 7, "1234": 2,
	} {
		if got := Estimate([]byte(text)); got != want {
			t.Errorf("%q: %d tokens, want %d", text, got, want)
		}
	}
}

func agreesWithTheRules(t *testing.T, s []byte) {
	if got, want := Estimate(s), estimateByRuns(s); got != want {
		t.Fatalf("%q: %d tokens, want %d", s, got, want)
	}
}

func TestEstimateFollowsItsRulesInLongTexts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		var s []byte
		for range r.IntN(200) {
			const kinds = "aZ7 .\\\x80\xc3\xe2\xf0"
			s = append(s, bytes.Repeat([]byte{kinds[r.IntN(len(kinds))]}, 1+r.IntN(1<<r.IntN(7)))...)
		}
		agreesWithTheRules(t, s)
	}
}

func FuzzEstimate(f *testing.F) {
	f.Add([]byte(strings.Repeat(benchText, 5)))
	f.Fuzz(agreesWithTheRules)
}

// estimateByRuns states the rules of Estimate directly.
func estimateByRuns(s []byte) int64 {
	quarters := 0 // of a token
	for i := 0; i < len(s); {
		start, c := i, s[i]
		switch {
		case isLetter(c):
			// A word, or a part of one as in camelCase. Common words are one token, whatever their length.
			for ; i < len(s) && s[i]-'A' < 26; i++ {
			}
			for ; i < len(s) && s[i]-'a' < 26; i++ {
			}
			quarters += 4 + 4*((i-start-1)>>3)
		case c >= '0' && c <= '9':
			for i++; i < len(s) && s[i] >= '0' && s[i] <= '9'; i++ {
			}
			quarters += 4 * ((i - start + 2) / 3)
		case c == ' ': // belongs to the word after it
			i++
			if i < len(s) && s[i] == ' ' {
				for ; i < len(s) && s[i] == ' '; i++ {
				}
				quarters += 4
			}
		case c >= 0xF0:
			quarters += 8
			i++
		case c >= 0xE0:
			quarters += 4
			i++
		case c >= 0xC0:
			quarters += 3
			i++
		case c >= 0x80: // the rest of a character
			i++
		default:
			quarters += 3
			i++
		}
	}
	return int64(quarters+3) / 4
}
