package gateway

import (
	"bytes"
	"mime/multipart"
	"testing"
)

func FuzzUploadedFile(f *testing.F) {
	f.Add([]byte(`{"custom_id":"a","url":"/v1/embeddings","body":{"model":"m","input":"x"}}`), true)
	f.Add([]byte("\r\n\r\n--\r\n"), false)
	f.Fuzz(func(t *testing.T, file []byte, purposeFirst bool) {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		if purposeFirst {
			_ = form.WriteField("purpose", "batch")
		}
		part, _ := form.CreateFormFile("file", "requests.jsonl")
		_, _ = part.Write(file)
		_ = form.WriteField("other", "x")
		_ = form.Close()
		if got := uploadedFile(form.FormDataContentType(), body.Bytes()); !bytes.Equal(got, file) {
			t.Errorf("the upload of %q is read as %q", file, got)
		}
		_, _ = readUploadedBatch(uploadedFile("multipart/form-data; boundary=b", file)) // neither may panic
		_, _ = readUploadedBatch(file)
	})
}
