package main

import (
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/enforcer"
)

func TestTheProcessTestsHaveTheProgramsConstants(t *testing.T) {
	for name, c := range map[string]struct{ rig, program any }{
		"ExitUsage":     {e2e.ExitUsage, cli.ExitUsage},
		"RootTokenEnv":  {e2e.RootTokenEnv, node.RootTokenEnv},
		"RootTokenFile": {e2e.RootTokenFile, node.RootTokenFile},
		"NoLeader":      {e2e.NoLeader, enforcer.NoLeader},
		"ModeDir":       {e2e.ModeDir, node.ModeDir},
		"ModePrivate":   {e2e.ModePrivate, node.ModePrivate},
	} {
		if c.rig != c.program {
			t.Errorf("e2e.%s is %v, and the program's is %v", name, c.rig, c.program)
		}
	}
}
