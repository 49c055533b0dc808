package client

import (
	"log/slog"
	"strings"
	"testing"
)

func TestANameThatIsWarnedOfIsLoggedOnce(t *testing.T) {
	var l unpricedLog
	for _, code := range []string{"entity_unknown", "entity_foreign"} {
		var logged strings.Builder
		for _, id := range []string{"ada", "ada", "bo"} {
			l.note(slog.New(slog.NewTextHandler(&logged, nil)), "", &CheckResponse{Warnings: []Warning{{Code: code, Entity: id}}})
		}
		if strings.Count(logged.String(), "\n") != 1 || !strings.Contains(logged.String(), "entity=ada") {
			t.Errorf("%s: the log is %q", code, &logged)
		}
	}
}
