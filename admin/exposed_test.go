package admin

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/mail"
)

func TestTheOwnerOfAnExposedKeyIsMailed(t *testing.T) {
	w := newWalk(t)
	for caller, mailed := range map[string]bool{w.ada(people.Ordinary, "search"): true, w.root: false} {
		key := w.call(caller, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search"}`).json
		var out strings.Builder
		MailExposed(w.machine, Outside{Mail: mail.Printer(&out)}, slog.New(slog.DiscardHandler))("acme", key["id"].(string))
		if text := out.String(); (text != "") != mailed || mailed && (!strings.Contains(text, `Mail to "ada@acme.test"`) || !strings.Contains(text, `"laptop"`)) {
			t.Errorf("a key with an owner: %t; the mail is %q", mailed, text)
		}
	}
}
