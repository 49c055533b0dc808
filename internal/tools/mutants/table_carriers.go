package main

// carrierBugs are planted in WebSockets and in Envoy's external processing.
var carrierBugs = []bug{
	{
		name:   "sockets: a turn that is cut off leaves the provider's socket open",
		breaks: "the provider goes on, and bills what no budget has",
		file:   "enforcer/gateway/internal/socket/line.go",
		old:    "		go l.conn.Abort()\n",
		new:    "",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "realtime: audio goes out without a reservation",
		breaks: "a long recording is billed beyond the limit",
		file:   "enforcer/gateway/internal/realtime/client.go",
		old:    "in.Adds, in.audio = true, audioBytes",
		new:    "in.Adds, in.audio = false, audioBytes",
		test:   "TestAudioThatCannotBeReservedDoesNotGoOut",
		in:     "enforcer/gateway",
	},
	{
		name:   "realtime: a canceled response is estimated",
		breaks: "the ledger differs from the usage that the provider reports",
		file:   "client/transport_stream.go",
		old:    "(g.backlog.reading || awaitsUsage) &&",
		new:    "g.backlog.reading &&",
		test:   "TestAResponseIsCanceledAtTheLimitAndCharged",
		in:     "enforcer/gateway",
	},
	{
		name:   "realtime: the next response keeps its reservation while the running one is cut",
		breaks: "a response is canceled although its budget has money",
		file:   "enforcer/gateway/realtime_call.go",
		old:    "	r.governed.BeforeCut(s.makeWay)\n",
		new:    "",
		test:   "TestAResponseIsCanceledAtTheLimitAndCharged",
	},
	{
		name:   "realtime: a session ends without waiting for the provider",
		breaks: "calls that the client's last messages have begun are not charged",
		file:   "enforcer/gateway/realtime.go",
		old:    "	s.awaitProvider()\n",
		new:    "",
		test:   "TestGeneratedSessions",
	},
	{
		name:   "ext_proc: an unanswered stream ends with OK",
		breaks: "Envoy passes the request on unchecked, with the caller's key",
		file:   "enforcer/gateway/internal/extproc/respond.go",
		old:    `return errors.New("the request has not been answered")`,
		new:    "return errors.Join()",
		test:   "TestOnlyAnAnsweredStreamEndsWithOK",
	},
}
