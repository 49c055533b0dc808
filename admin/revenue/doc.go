// Package revenue reports a month's credits in money: what was sold, earned, lapsed, taken back and is still deferred,
// and what the calls cost. It is pure: the grants' books and the costs go in, and rows come out.
//
// Invariants:
//   - In each row and in the total, opening + sold − earned − lapsed − taken back = deferred.
//   - Every grouping has the same total of earnings and of cost, because amounts are split without a remainder.
//
// Its files:
//
//	report.go   grouping, and splitting a customer's cost or earnings
//	upgrade.go  which plan bears an upgrade's new price for spent credits
//	wire.go     rows for the API and for spreadsheets
package revenue
