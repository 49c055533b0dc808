// Package whatif replays the calls of a ledger against budgets and policies that are
// only proposed, and says which it would have refused. It is pure: lines come in, sums go out.
//
// Only the proposal applies. A call that it refuses uses nothing, so the next ones find the room. What
// the ledger does not know is not judged: the address that a call came from, and reservations that
// lived at the same time. And calls that were refused when they were made are in no ledger: the number
// of refusals is a lower bound.
//
// Files: proposal.go (what is proposed, compiled) · replay.go (calls, and what comes of them) ·
// budget.go (what counts amounts) · default.go (a default's budget, judged from sums in place of lines)
package whatif
