// Package insight says what misses of prompt caches cost, and why spend has changed. It only reads the ledger.
//
// It is not for: anything that is replicated or that decides a call; who may read a report (package ledger).
//
// Whether a call has missed the cache depends on the calls before it, so the ledger's own sums cannot say. Each node
// judges new lines in the background, and keeps sums in a file of its own, which it rebuilds if it is missing or damaged.
//
// Invariant: an account's sums are those that judging its lines up to its progress, in the order of their times, would
// give. Rows and progress change in one transaction. Names stay as lines have them, so an erasure needs no change here.
//
//	call.go     what a line says about the cache, and its prices
//	judge.go    the rule for a miss, and for a broken cache
//	rows.go     what the file holds
//	store.go    the file: opening it, and starting anew
//	follow.go   the background work, and which lines are next
//	update.go   judging them, and judging again after a late event or a correction
//	query.go    reports from the sums
//	change.go   the drivers of a change in spend
//
// # Cache misses
//
//   - A call is compared with an earlier call of the same session and thread, by the same member or key, whatever a
//     report's filters. A thread has up to four conversations, and the earlier call is that conversation's latest which
//     is closest in input size. A prompt over 10% shorter than all of them starts a new conversation, and is no miss.
//   - Missed tokens are the shorter of the two prompts, less the tokens read from the cache. They are priced at the
//     call's average price for uncached input and cache writes.
//   - The cause is the first that fits of switched, idle and other.
//   - The other lifetime is what Claude's calls would have cost with a one-hour cache in place of a five-minute cache, or
//     the reverse. A call after a pause of 5 to 60 minutes hits only the one-hour cache, and cache writes are repriced.
//   - Lines with estimated usage or with parts are skipped, as are models with no discount for cached input. A corrected
//     line counts with its corrected amounts.
//   - New lines are judged every five seconds. The sums are in cache-misses-1.db in the data directory, which needs no
//     backup. They are kept for 400 days, or until retention drops their lines. A report of more than 262,144 groups is
//     refused as a conflict.
//
// # Drivers
//
//   - Both periods consist of whole hours. A model that is newer than the base period has its first prices as reference
//     prices.
//   - A model that was used in only one of the periods counts entirely under calls and models. If nothing was spent in
//     the base period, the whole change counts under calls.
package insight
