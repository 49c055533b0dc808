package gateway

import "github.com/bursar-dev/bursar/fsm"

// Settings are what an account has chosen for its calls at all gateways. The zero value is the default.
type Settings struct {
	Account string `msgpack:"a"`
	// NoDetection: gateways take no subjects from request bodies or from the headers of coding agents.
	NoDetection bool `msgpack:"d,omitempty"`
}

// Settings returns the settings of an account.
func (s *State) Settings(account string) Settings {
	if s == nil {
		return Settings{Account: account}
	}
	return Settings{Account: account, NoDetection: s.settings[account].NoDetection}
}

func (x Settings) document() any { return map[string]any{"detect_subjects": !x.NoDetection} }

func (s *State) planSettings(v fsm.ModuleView, x Settings) (fsm.Plan, *fsm.Error) {
	if v.Account(x.Account) == nil {
		return fsm.Plan{}, &fsm.Error{Code: fsm.CodeNotFound, Message: "there is no account " + x.Account}
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		if old := s.Settings(x.Account); old != x {
			s.settings[x.Account] = x
			t.Put(place{account: x.Account}.row(rowSettings), &x)
			t.Audit("account.gateway", x.Account, x.Account, old.document(), x.document())
		}
	}}, nil
}
