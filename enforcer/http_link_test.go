package enforcer_test

import (
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/server"
)

func init() { enforcer.NewServer, enforcer.Linger = server.New, server.Linger }
