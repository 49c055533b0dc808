package gateway

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// batchRequestBytes is about the memory that a request of a batch takes besides its text, which may be far shorter.
const batchRequestBytes = 1 << 10

func batchTooLarge(place string) error {
	return provider.InBatch(place, &provider.BodyError{TooLarge: true, Message: fmt.Sprintf("The batch is larger than %d MiB. Split it.", maxUpload>>20)})
}

// withPlace makes the refusal of a body that is too large name the request that passes the limit, if the body is a
// batch or the upload of one. fits is the part of it that was read.
func withPlace(c *objectCall, fits []byte, err error) error {
	if bad, ok := errors.AsType[*provider.BodyError](err); !ok || !bad.TooLarge {
		return err
	}
	place := ""
	if c.path == anthropicBatches {
		place = provider.LastMessage(fits)
	} else if c.kind == provider.ObjectFile {
		place = lastUploadedLine(c.r.Header.Get("Content-Type"), fits)
	}
	if place == "" {
		return err
	}
	return batchTooLarge(place)
}

// lastUploadedLine returns the line at which a form is cut off, or "" if its file is no batch. The form's purpose
// may come after the file.
func lastUploadedLine(contentType string, fits []byte) string {
	file := uploadedFile(contentType, fits)
	if !looksLikeBatch(file) {
		return ""
	}
	return provider.LastLine(file)
}

// looksLikeBatch reports whether a file begins as that of a batch does.
func looksLikeBatch(file []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(file), []byte("{")) && bytes.Contains(file, []byte(`"custom_id"`))
}
