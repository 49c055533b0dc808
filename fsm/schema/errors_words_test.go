package schema

import (
	"testing"

	"github.com/bursar-dev/bursar/internal/message"
)

func TestAVersionStoresTheWordsOfItsRelease(t *testing.T) {
	refusal := func(advice *message.Text) *message.Text {
		return message.New("%s has too little. %s", message.Entity("sales"), advice)
	}
	today := refusal(message.New("Set aside less, or add credits."))
	former := refusal(message.New("Allocate less, or add credits."))
	for version, want := range map[Version]*message.Text{13: former, 14: today} {
		if got := StoredWords(version, today); got != want.Error() {
			t.Errorf("version %d stores %q, want %q", version, got, want)
		}
	}
}
