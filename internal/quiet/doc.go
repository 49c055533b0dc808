// Package quiet keeps what an outside service has sent out of logs, and keeps strangers from filling them.
//
// net/http quotes a response that it cannot parse, and a broken service may send a prompt or a credential in place of
// a status line or a header. Such an error can reach any log call, so it is cut in the handler. A Tally bounds the lines of refusals.
package quiet
