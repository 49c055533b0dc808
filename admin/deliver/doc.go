// Package deliver carries alerts to people: it calls webhooks and Slack, and sends mails. The leader does
// it for the whole cluster, as one of its duties (cluster.Config.Duties).
//
// The replicated state has what is to be delivered, and when (package fsm/notice). This package makes the
// attempts and proposes how they ended, many at a time. It has nothing that the next leader would miss.
//
// Promises:
//   - Each delivery is made at least once. A leader that fails between an attempt and its entry leaves the
//     next one to repeat it, under the same id.
//   - A receiver that is slow or fails holds up only its own channel. Each channel has a few places for
//     calls under way, and only one while its last call has failed.
//   - A receiver's rate limit loses nothing. A 429 pauses the whole channel, and uses no attempt.
//   - A person gets at most one mail a minute, with all that has happened meanwhile.
//
// Files:
//
//	deliver.go     the duty: what is due, and what came of it
//	call.go        one call of a webhook or of Slack
//	post.go        mails, grouped by person
//	schedule.go    when a delivery is tried again, and how long a channel pauses
//	dropped.go     logging what a full backlog has lost
//	link.go        the page of the console that an alert leads to
//	names.go       what people call the things in an alert
//	words.go       an alert as a person reads it
//	summary.go     the same for a weekly summary
package deliver
