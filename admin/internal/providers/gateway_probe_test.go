package providers

import (
	"strings"
	"testing"
)

func TestATrialsReplyIsBoundedBeforeItIsDecoded(t *testing.T) {
	for values, want := range map[int]string{10: "Hello", maxTrialValues + 1: ""} {
		reply := `{"content":[{"text":"Hello"}` + strings.Repeat(",{}", values) + `]}`
		if got := textOfReply([]byte(reply)); got != want {
			t.Errorf("a reply with %d values has the text %q, want %q", values, got, want)
		}
	}
}
