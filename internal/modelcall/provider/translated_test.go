package provider

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func TestATranslationIsReadLikeAnyBody(t *testing.T) {
	code := strings.Repeat(`\tif a[\"b\"] {\n`, 40)
	known := []string{code, code + "more", code + `\"`, code + "1", code + "2", code + "3", strings.Repeat("word ", 80)}
	body := func(texts ...string) []byte {
		return fmt.Appendf(nil, `{"model":"m","messages":[{"content":"%s"}]}`, strings.Join(texts, `"},{"content":"`))
	}
	asked, err := Read(Find("/v1/chat/completions"), body(known...))
	if err != nil {
		t.Fatal(err)
	}
	for _, texts := range [][]string{known, {known[6], "short", code + "other", code[:320], known[1], known[1]}, {code + `\x`}, {code + `\`}} {
		got, gotErr := asked.ReadTranslation(Find("/v1/messages"), body(texts...))
		want, wantErr := Read(Find("/v1/messages"), body(texts...))
		if wantErr == nil {
			want.Translated = true
		}
		if !reflect.DeepEqual(got, want) || (gotErr == nil) != (wantErr == nil) {
			t.Errorf("%q:\n got %+v, %v\nwant %+v, %v", texts, got, gotErr, want, wantErr)
		}
	}
}
