package provider

import (
	"bytes"
	"io"
	"mime/multipart"
	"strings"
	"testing"
)

const formType = "multipart/form-data; boundary=B"

func part(disposition, value string) string {
	return "--B\r\nContent-Disposition: form-data; " + disposition + "\r\n\r\n" + value + "\r\n"
}

var (
	modelPart = part(`name="model"`, "fast")
	soundPart = part(`name="file"; filename="a b.mp3"`+"\r\nContent-Type: audio/mpeg", strings.Repeat("\x00\r\n-", 12_000))
)

const formEnd = "--B--\r\n"

func readForm(path, body string) (*Request, error) { return ReadAs(Find(path), formType, []byte(body)) }

func TestAFormGoesOutAsItCameButForAnAlias(t *testing.T) {
	body := soundPart + modelPart + part(`name=stream`, "true") + part(`name="include[]"`, "a") + part(`name="include[]"`, "") + formEnd
	r, err := readForm("/v1/audio/transcriptions", body)
	if err != nil || r.Model != "fast" || !r.Stream || r.ContentType() != formType {
		t.Fatalf("%+v, %v", r, err)
	}
	for _, model := range []string{"fast", "whisper-1"} {
		if string(r.Body(model)) != strings.Replace(body, "fast", model, 1) {
			t.Errorf("the body for %s has other changes", model)
		}
	}
}

var ambiguousForms = map[string]string{
	"two models":            modelPart + modelPart + formEnd,
	"another case":          modelPart + part(`name="Model"`, "dear") + formEnd,
	"a list of models":      modelPart + part(`name="model[]"`, "dear") + formEnd,
	"a model as a file":     part(`name="model"; filename="x"`, "dear") + formEnd,
	"two names":             modelPart + part(`name="x"; name="model"`, "dear") + formEnd,
	"an encoded name":       modelPart + part(`name="x"; name*=utf-8''model`, "dear") + formEnd,
	"two dispositions":      modelPart + part("name=\"x\"\r\nContent-Disposition: form-data; name=\"model\"", "dear") + formEnd,
	"an encoded value":      part("name=\"model\"\r\nContent-Transfer-Encoding: base64", "ZGVhcg==") + formEnd,
	"a part after a LF":     modelPart + part(`name="x"`, "\n--B\nContent-Disposition: form-data; name=\"model\"\n\ndear") + formEnd,
	"a part after the end":  modelPart + formEnd + part(`name="model"`, "dear"),
	"text before the first": "x\r\n" + modelPart + formEnd,
	"a count in capitals":   modelPart + part(`name="N"`, "9") + formEnd,
	"a list of recordings":  modelPart + part(`name="file[]"; filename="a"`, "x") + formEnd,
	"no end":                modelPart,
	"no model":              part(`name="x"`, "") + formEnd,
	"too many parts":        modelPart + strings.Repeat(part(`name="x[]"`, ""), maxNames) + formEnd,
	"too many answers":      modelPart + part(`name="n"`, "9007199254740991") + formEnd,
}

func TestAFormThatCanBeReadInTwoWaysIsRefused(t *testing.T) {
	for name, body := range ambiguousForms {
		if r, err := readForm("/v1/images/edits", body); err == nil {
			t.Errorf("%s: taken for a call of %q", name, r.Model)
		}
	}
}

// If the standard library can read a form that was taken, it finds the same model, once.
func TestAFormCannotNameAStoredFile(t *testing.T) {
	_, err := readForm("/v1/images/edits", modelPart+part(`name="images[0][file_id]"`, "file-1")+formEnd)
	if err == nil || !strings.Contains(err.Error(), "names a stored file") {
		t.Error(err)
	}
}

func FuzzForm(f *testing.F) {
	f.Add(modelPart + part(`name="image[]"; filename="a"`, "x") + formEnd)
	f.Add(modelPart + formEnd)
	for _, body := range ambiguousForms {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		r, err := readForm("/v1/images/edits", body)
		if err != nil {
			return
		}
		var models []string
		form := multipart.NewReader(bytes.NewReader(r.Body("other")), "B")
		p, err := form.NextPart()
		for ; err == nil; p, err = form.NextPart() {
			if value, _ := io.ReadAll(p); strings.EqualFold(p.FormName(), "model") {
				models = append(models, string(value))
			}
		}
		if err == io.EOF && (len(models) != 1 || models[0] != "other") {
			t.Errorf("the provider reads the models %q", models)
		}
	})
}

func TestARecordingIsAsLongAsItsSizeOrItsWordsShow(t *testing.T) {
	wav := "RIFF\x00\x00\x00\x00WAVEfmt " + "\x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00" + "\xff\xff\xff\xff" + "\x01\x00\x08\x00" + strings.Repeat("\x00", 8+5*8000) // lies about its bytes a second
	for _, c := range []struct {
		sound, answer string
		millis        int64
	}{
		{soundPart, "Hello.", 3_000},
		{part(`name="file"; filename="a.wav"`, wav), "Hello.", 5_000},
		{soundPart, `{"text":"` + strings.Repeat("ä", 900) + `"}`, 60_000},
		{soundPart, strings.Repeat("00:00:00,000 --> 00:00:01,000\nFifteen letters\n\n", 10), 10_000},
	} {
		r, err := readForm("/v1/audio/translations", modelPart+c.sound+formEnd)
		if err != nil {
			t.Fatal(err)
		}
		if a := ReadAnswer(r, []byte(c.answer)); a.Told || r.MediaUsage(false, a) != (Usage{Millis: c.millis}) {
			t.Errorf("%.20q: %+v, want %d ms", c.answer, r.MediaUsage(false, a), c.millis)
		}
	}
}
