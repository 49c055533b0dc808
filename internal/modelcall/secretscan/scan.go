package secretscan

import (
	"bytes"
	"hash/crc32"
	"iter"
	"strings"
)

// The forms of Bursar's own secrets. Lengths are without the prefix.
const (
	KeyPrefix   = "bk_"
	keyRandom   = 43
	keySecret   = keyRandom + 6 // and the checksum
	TokenPrefix = "bt_"
	tokenSecret = 43

	// maxAround is how many characters of base64url may touch a secret that has no checksum. Encrypted
	// reasoning is long base64url that often has a prefix in it by chance, and masking would corrupt it.
	maxAround = 32
)

// Contains reports whether b contains something that looks like a secret of Bursar.
func Contains(b []byte) bool {
	for range All(b) {
		return true
	}
	return false
}

// All yields the parts of b that look like secrets, each with its prefix. They may be overwritten.
func All(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for end := 0; ; { // one pass finds both prefixes by their last byte
			i := bytes.IndexByte(b[end:], '_')
			if i < 0 {
				return
			}
			end += i + 1
			at := end - len(KeyPrefix)
			if at < 0 || b[at] != KeyPrefix[0] {
				continue
			}
			for _, prefix := range [...]string{KeyPrefix, TokenPrefix} {
				if string(b[at:end]) != prefix {
					continue
				}
				if s := secretAt(b, at, prefix); s != nil && !yield(s) {
					return
				}
			}
		}
	}
}

// secretAt returns the secret that begins at b[at] with prefix, or nil.
func secretAt(b []byte, at int, prefix string) []byte {
	n, allowed := keySecret, isAlphanumeric
	if prefix == TokenPrefix {
		n, allowed = tokenSecret, isBase64URL
	}
	end := at + len(prefix) + n
	if end > len(b) {
		return nil
	}
	digit, capital := false, false // names in programs do not have both at that length
	for _, c := range b[at+len(prefix) : end] {
		if !allowed(c) {
			return nil
		}
		digit, capital = digit || c >= '0' && c <= '9', capital || c >= 'A' && c <= 'Z'
	}
	around := 0
	for i := at - 1; i >= 0 && around <= maxAround && isBase64URL(b[i]); i-- {
		around++
	}
	for i := end; i < len(b) && around <= maxAround && isBase64URL(b[i]); i++ {
		around++
	}
	if s := b[at:end]; IsKey(s) || digit && capital && around <= maxAround {
		return s
	}
	return nil
}

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }

func isBase64URL(c byte) bool { return isAlphanumeric(c) || c == '-' || c == '_' }

// IsKey reports whether s ends with the checksum of an API key: the CRC-32 of its random part, in base 62.
func IsKey(s []byte) bool {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	rest, ok := bytes.CutPrefix(s, []byte(KeyPrefix))
	if !ok || len(rest) != keySecret {
		return false
	}
	sum := crc32.ChecksumIEEE(rest[:keyRandom])
	for i := keySecret - 1; i >= keyRandom; i-- {
		if rest[i] != digits[sum%uint32(len(digits))] {
			return false
		}
		sum /= uint32(len(digits))
	}
	return true
}

// The form of a secret that LiteLLM issued.
const (
	ImportedPrefix   = "sk-"
	minImportedBytes = 16
)

// MayBeImported reports whether a key may have a secret that LiteLLM issued. That looks like any provider's key.
func MayBeImported(key string) bool {
	return len(key) >= minImportedBytes && strings.HasPrefix(key, ImportedPrefix)
}
