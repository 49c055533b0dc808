// Package socket has the gateway's WebSockets, to clients and to providers. It knows neither budgets nor keys.
//
//	conn.go      Conn: messages of a bounded size and rate, and writes that cannot hang
//	activity.go  when a socket is idle, or has drained
//	inbox.go     Inbox: the messages that wait, so that a socket goes on answering pings
//	events.go    messages as a stream of server-sent events, and back
//	line.go      Line: a provider's socket for the Responses API as an http.RoundTripper
package socket
