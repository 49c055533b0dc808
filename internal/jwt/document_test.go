package jwt

import (
	"crypto/rand"
	"io"
	"strings"
	"testing"
)

func TestAResponseIsBoundedBeforeItIsDecoded(t *testing.T) {
	for want, body := range map[string]io.Reader{
		"bytes":  rand.Reader, // without an end
		"values": strings.NewReader(`{"keys":[` + strings.Repeat("0,", maxDocumentValues) + `0]}`),
	} {
		if _, err := ReadDocument(body); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("too many %s: %v", want, err)
		}
	}
	if _, err := ReadDocument(strings.NewReader(strings.Repeat("[", maxDocumentValues+1))); err == nil {
		t.Error("deep nesting is read")
	}
}
