// Package replay names the rules that older cluster versions followed.
//
// A node that stops may have log entries that other nodes have applied. Replicas compare checksums of what they write,
// so this program must apply such an entry exactly as the release that wrote it did. Today's rules would refuse writes
// that were acknowledged, and change the hashes of the ledger and the audit trail.
//
// So an old rule stays, as a named exception beside today's rule:
//
//	if t.old(replay.ForfeitSpendsCredits) {
//
// A reader who wants today's rules takes every such condition as false. Whole old functions are in files such as
// fsm/replay_lease_holder.go. When a release changes what an entry writes or refuses, add the former rule to the table in rules.go.
// words.txt has the former words of the refusals that releases summed or stored.
// words_13.txt has those that release 0.12.0 stored.
//
// It is not for: keeping older programs running. The rules of the previous release are the only ones that a serving
// cluster follows, and only until its rolling upgrade ends.
package replay
