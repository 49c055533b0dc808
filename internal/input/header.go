package input

import (
	"net/textproto"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/message"
)

// Headers that every client sends, or that carry secrets or Bursar's own settings, in canonical form.
var (
	usualHeaders  = []string{"Authorization", "Connection", "Cookie", "Expect", "Host", "Origin", "Proxy-Authorization", "Referer", "Traceparent", "Tracestate", "User-Agent"}
	usualPrefixes = []string{"Accept", "Anthropic-", "Bursar-", "Content-", "Openai-", "Sec-", "X-Amz-", "X-Stainless-"}
)

// MayNameUser reports whether a header with a canonical name can be one that names a user.
func MayNameUser(name string) bool {
	return !slices.Contains(usualHeaders, name) && !strings.HasSuffix(name, "Api-Key") &&
		!slices.ContainsFunc(usualPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// CheckUserHeader returns why a header cannot name a user.
func CheckUserHeader(name string) error {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	if name == "" || strings.Trim(name, letters) != "" || !MayNameUser(textproto.CanonicalMIMEHeaderKey(name)) {
		return message.New("The header must be one that carries a user's ID and no secret, such as X-OpenWebUI-User-Email.")
	}
	return nil
}
