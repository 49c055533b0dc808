// Package notice keeps in the replicated state who is told of an account's alerts, and what is still to
// be delivered. It is a module of package fsm, which decides on the alerts.
//
// A channel says where alerts go: a webhook, Slack, or the mailboxes of people. An alert makes a
// delivery for each channel that wants it, in the same log entry. The leader makes the attempts (package
// admin/deliver) and proposes how they ended, many at a time.
//
// Invariants:
//   - A delivery and its alert are in the log together. So no alert is forgotten, whoever leads.
//   - A delivery keeps its id and its alert in every attempt and replay. So a receiver can tell a repeat.
//   - An outcome counts only for a delivery that is pending, so that of a former leader ends nothing twice.
//   - A pending delivery is forgotten only beyond the bounds of backlog.go, and is then counted.
//
// Files:
//
//	channels                    channel.go, put.go
//	whom an alert is for        concerned.go, operators.go
//	who gets no more alerts     leavers.go
//	what expires soon           expiry.go
//	deliveries                  delivery.go, outcome.go, backlog.go, reset_time.go
//	erasing a person            erase.go
//	the module and its rows     state.go, purge.go
//	commands                    command.go
//	for old logs                replay_events.go
package notice
