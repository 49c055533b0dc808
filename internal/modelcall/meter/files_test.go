package meter

import (
	"encoding/base64"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

func sending(t *testing.T, h *History, part string) *Call {
	r, err := provider.Read(provider.Match(toGemini), []byte(`{"contents":[{"parts":[`+part+`]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	c := &Call{Request: r, History: h}
	c.Recall()
	return c
}

func dataOf(content string) string {
	return `"data":"` + base64.StdEncoding.EncodeToString([]byte(content)) + `"`
}

func TestTextAndFilesAreCorrectedApart(t *testing.T) {
	parts := map[string]string{
		"question": `{"text":"Rain?"}`,
		"text":     `{"text":"` + strings.Repeat("word ", 5_000) + `"}`,
		"PDF":      `{"inlineData":{` + dataOf("%PDF-1.7\n"+strings.Repeat("<</Type/Page>>", 10)) + `}}`,
		"link":     `{"fileData":{"fileUri":"a"}}`,
		"image":    `{"fileData":{"fileUri":"a","mimeType":"image/png"}}`,
	}
	for _, c := range []struct {
		first, next  string
		billed, more int64
	}{
		{"question", "PDF", 570, 0},
		{"question", "link", 570, 0},
		{"PDF", "text", 26_000, 0},
		{"PDF", "PDF", 26_000, 14_300},
		{"PDF", "PDF", 2_000, 0},
		{"image", "PDF", 25_000, 3_300},
	} {
		h := new(History)
		want := sending(t, h, parts[c.next]).input() + c.more
		sending(t, h, parts[c.first]).Learn(&provider.Answer{Usage: provider.Usage{Input: c.billed}}, time.Time{})
		next := sending(t, h, parts[c.next])
		charged := next.seen(&provider.Answer{}, 0, 0).Input
		for _, got := range []int64{next.Wanted().input, next.onCache(Amount{}).input, charged * 11 / 10} {
			if got < want-50 || got > want+50 { // the names around a file are text
				t.Errorf("%+v: %d tokens, want %d", c, got, want)
			}
		}
	}
}

func TestAMinuteOfAudioIsReservedAsAudio(t *testing.T) {
	mp3, raw := dataOf(strings.Repeat("\xff\xfb\x10\xc0"+strings.Repeat("\x00", 100), 2_297)), dataOf(strings.Repeat("\x00", 960_000))
	for i, members := range []string{mp3, mp3 + `,"mimeType":"audio/mp3"`, raw + `,"mimeType":"audio/pcm"`, `"mime_type":"audio/l16",` + raw} {
		if m := sending(t, new(History), `{"inlineData":{`+members+`}}`).Wanted(); m.sound != 2_112 || m.input > 2_150 {
			t.Errorf("%d: %d tokens, %d of them audio", i, m.input, m.sound)
		}
	}
}
