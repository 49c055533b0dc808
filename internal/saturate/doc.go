// Package saturate has int64 arithmetic that stops at the ends of the type instead of wrapping. So an absurd
// amount can only make a budget look fuller, or a need larger.
//
// The state machine stores these results, so they must never change. The path of a check calls the
// functions, so they must stay small enough to be inlined.
package saturate
