package modules

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm"
)

func TestEveryModuleCanNameItsCommands(t *testing.T) {
	for _, m := range All() {
		if _, ok := m.(fsm.CommandDecoder); !ok {
			t.Errorf("%T lacks DecodeCommand, so neither a stuck entry nor salvage could name its commands", m)
		}
	}
}
