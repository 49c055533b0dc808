package enforcer_test

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/server"
)

func init() {
	enforcer.Linger = server.Linger
	enforcer.NewServer = func(e *enforcer.Enforcer, log *slog.Logger, r prometheus.Registerer) *fasthttp.Server {
		return server.New(e, log, r)
	}
}
