package recovery

import "testing"

func TestEventArgument(t *testing.T) {
	for _, c := range []struct{ name, targets, want string }{
		{"one event", `Event="acme/e1"`, "acme/e1"},
		{"after another target", `Account="acme" Event="acme/e1"`, "acme/e1"},
		{"the first of several", `Event="acme/e1" Event="acme/e2"`, "acme/e1"},
		{"quoted for the shell", `Event="acme/two words"`, "'acme/two words'"},
		{"escapes are undone", `Event="acme/say \"hi\""`, `'acme/say "hi"'`},
		{"no event", `Account="acme"`, "ACCOUNT/ID"},
		{"cut off", `Event="acme/e`, "ACCOUNT/ID"},
		{"no targets", "", "ACCOUNT/ID"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := eventArgument(c.targets); got != c.want {
				t.Errorf("eventArgument(%q) = %q, want %q", c.targets, got, c.want)
			}
		})
	}
}
