package jwt

import (
	"fmt"
	"io"

	"github.com/bursar-dev/bursar/internal/modelcall/jsonbound"
)

// Bounds of a response from an issuer. A decoded value takes many times the two bytes that it needs in the text, so
// the values are bounded, too. A set of MaxKeys keys with their certificates has about 130 KB, and 700 values.
const (
	maxDocumentBytes  = 256 << 10
	maxDocumentValues = 10_000
)

// ReadDocument reads a JSON response from an issuer or an identity provider, and refuses one that would take much
// memory to decode. A tenant has chosen the server.
func ReadDocument(body io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(body, maxDocumentBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxDocumentBytes {
		return nil, fmt.Errorf("the response has more than %d bytes", maxDocumentBytes)
	}
	if jsonbound.Values(text) > maxDocumentValues {
		return nil, fmt.Errorf("the response has more than %d values", maxDocumentValues)
	}
	return text, nil
}
