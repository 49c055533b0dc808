package gateway

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Settings are what an account has chosen for its calls at all gateways. The zero value is the default.
type Settings struct {
	Account string `msgpack:"a"`
	// NoDetection: gateways take no subjects from request bodies or from the headers of coding agents.
	NoDetection bool `msgpack:"d,omitempty"`

	// The request headers that name a call's end user and its member.
	EndUserHeader string `msgpack:"eh,omitempty"`
	MemberHeader  string `msgpack:"mh,omitempty"`

	// Where the account's people get help.
	HelpText string `msgpack:"ht,omitempty"`
	HelpURL  string `msgpack:"hu,omitempty"`
}

// Help returns what ends the account's refusals, or "". The link comes last, so that no punctuation sticks to it.
func (x Settings) Help() string {
	switch {
	case x.HelpURL == "":
		return x.HelpText
	case x.HelpText == "":
		return "Help: " + x.HelpURL
	}
	return x.HelpText + " " + x.HelpURL
}

// Settings returns the settings of an account.
func (s *State) Settings(account string) Settings {
	if s == nil {
		return Settings{Account: account}
	}
	x := s.settings[account]
	x.Account = account
	return x
}

// Help is Settings(account).Help for the path of a check, which must not allocate a string for the account.
func (s *State) Help(account []byte) string {
	if s == nil {
		return ""
	}
	return s.settings[string(account)].Help()
}

func (x Settings) document() any {
	d := map[string]any{"detect_subjects": !x.NoDetection}
	if x.EndUserHeader != "" {
		d["end_user_header"] = x.EndUserHeader
	}
	if x.MemberHeader != "" {
		d["member_header"] = x.MemberHeader
	}
	if x.HelpText != "" {
		d["help_text"] = x.HelpText
	}
	if x.HelpURL != "" {
		d["help_url"] = x.HelpURL
	}
	return d
}

func (s *State) planSettings(v fsm.ModuleView, x Settings) (fsm.Plan, *schema.Error) {
	if v.Account(x.Account) == nil {
		return fsm.Plan{}, schema.Refusal(schema.CodeNotFound, "There is no account %[1]q.", x.Account)
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		if old := s.Settings(x.Account); old != x {
			s.settings[x.Account] = x
			t.Put(place{account: x.Account}.row(rowSettings), &x)
			t.Audit("account.gateway", x.Account, x.Account, old.document(), x.document())
		}
	}}, nil
}
