package provider

// mediaTokens is what an image or a file is taken for: about a tile of a picture in either company's count.
const mediaTokens = 1000

// longData is the length from which a string that says it is data is an image or a file, and no text.
const longData = 100

// Estimate returns roughly how many tokens s is, without a vocabulary: English, code and JSON come out up to a
// tenth too high, and random characters about right. s may be JSON-escaped.
func Estimate(s []byte) int64 {
	quarters := 0 // of a token
	for i := 0; i < len(s); {
		start, c := i, s[i]
		switch {
		case isLetter(c):
			// A word, or a part of one as in camelCase. Common words are one token, whatever their length.
			for i++; i < len(s) && isLetter(s[i]) && !(s[i] < 'a' && s[i-1] >= 'a'); i++ {
			}
			quarters += 4 + 4*((i-start-1)/8)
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

func isLetter(c byte) bool { return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' }

// estimateInput returns roughly how many tokens a part of a request is. What holds a picture or a file
// counts by the piece.
func estimateInput(b []byte) (tokens int64) {
	const overhead = 2 // tokens that stand between two parts of a prompt
	others := eachString(b, func(name, s []byte) {
		if len(s) > longData && (string(name) == "data" || string(name) == "file_data" || string(s[:5]) == "data:") {
			tokens += mediaTokens
			return
		}
		tokens += Estimate(s) + overhead
	})
	return tokens + others
}
