package gateway

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var _ fsm.Eraser = (*State)(nil)

// PlanErasure implements fsm.Eraser. The help text loses the name. Settings that would stop working without it are reported.
func (s *State) PlanErasure(v fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	settings := s.Settings(x.Account)
	switch {
	case !x.Mentions(settings.HelpText):
	case v.Old(replay.ErasureSkipsHelpText):
		x.Keep("the account's help text: change it")
	default:
		settings.HelpText = x.Redact(settings.HelpText)
		x.Remove("help_text", func(t *fsm.Txn) {
			s.settings[x.Account] = settings
			t.Put(place{account: x.Account}.row(rowSettings), &settings)
		})
	}
	x.KeepIfIn("the account's help link", settings.HelpURL)
	for _, p := range s.Providers(x.Account) {
		x.KeepIfIn("provider "+p.ID, p.document())
	}
	for _, k := range s.Sinks(x.Account) {
		x.KeepIfIn("sink "+k.ID, k.document())
	}
	for _, m := range s.MCPServers(x.Account) {
		x.KeepIfIn("MCP server "+m.ID, m.document())
	}
	for _, g := range s.Guardrails(x.Account) {
		x.KeepIfIn("guardrail "+g.ID, g.document())
	}
	return nil
}
