// Package demo is an AI company on this machine: it speaks as OpenAI and as Anthropic, answers by
// itself, and keeps books of what it would bill. A gateway has it as the provider "demo", so that a
// first call works without a network or an account; tests and benchmarks hold the ledger to its books.
//
// With Options.Orders a request says in its own text what shall happen, because text is what arrives
// unchanged through any gateway; the last order counts: "Hello [[demo out=200 rate=50 cut=120]]".
//
//	in= cached= out= reason=   tokens; without in four bytes of text are one
//	ttft=50ms rate=100         time to the first token, tokens a second
//	cut=N fail=N               after N tokens the connection breaks, or an error event ends the stream
//	status=429 times=2         an error answer, to the first two times that this very request comes
//	nousage                    the answer does not tell its usage
//
// Each word of an answer is one token of OpenAI's vocabularies, and an event holds one to three of
// them, so a gateway that has to count a broken answer can be held to the number.
//
// Files: provider.go (requests) · order.go (orders, and the making of answers) · chat.go,
// responses.go, messages.go, media.go · books.go · transport.go (calls without a port)
package demo
