package provider

import (
	"github.com/bursar-dev/bursar/internal/modelcall/attachment"
)

// mediaTokens is what an image or a file is taken for: about a tile of a picture in either company's count.
const mediaTokens = attachment.ImageTokens

// longData is the length from which a string that says it is data is an image or a file, and no text.
const longData = 100

// Estimate returns roughly how many tokens s is, without a vocabulary: English, code and JSON come out up to a
// tenth too high, and random characters about right. s may be JSON-escaped.
func Estimate(s []byte) int64 {
	const leastForLanes = 256
	quarters := 0 // of a token
	if len(s) < leastForLanes {
		quarters, _ = steps.run(0, s)
	} else {
		quarters, _ = textLanes().run(s)
	}
	return wholeTokens(quarters)
}

func wholeTokens(quarters int) int64 { return int64(quarters+3) / 4 }

func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }

// estimateString returns roughly how many tokens a string of a request is, by the name that it stands
// under. An image counts by the piece, and a PDF by the page. Base64 in a text is billed as text, so the name decides.
// counted is Estimate(s), or negative.
func estimateString(name, s []byte, counted, pageTokens int64, before attachment.Work) (text int64, file attachment.File) {
	const overhead = 2             // tokens that stand between two parts of a prompt
	const encryptedBytesAToken = 4 // the provider bills the text that it decrypts
	asText := func() int64 {
		if counted < 0 {
			counted = Estimate(s)
		}
		return counted + overhead
	}
	if len(s) <= longData {
		return asText(), file
	}
	switch string(name) {
	case "text", "content":
		return asText(), file
	case "encrypted_content", "encrypted_index", "signature", "thought_signature", "thoughtSignature", "redactedContent":
		if isBase64(s[:longData]) {
			return int64(len(s)) / encryptedBytesAToken, file
		}
	case "data", "file_data", "result", "b64_json", "image", "images", "image_url", "url", "bytes", "inputImage", "base64String", "bytesBase64Encoded":
		if isBase64(s[:longData]) {
			return 0, attachment.Inline(s, pageTokens, before)
		}
	}
	if string(s[:5]) == "data:" {
		return 0, attachment.Inline(s, pageTokens, before)
	}
	return asText(), file
}

// isBase64 reports whether s has only the characters of base64, in either alphabet, and of JSON's escapes.
func isBase64(s []byte) bool {
	for _, c := range s {
		if !isLetter(c) && !isDigit(c) && c != '+' && c != '/' && c != '-' && c != '_' && c != '\\' {
			return false
		}
	}
	return true
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
