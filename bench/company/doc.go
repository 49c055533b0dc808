// Package company generates a company of any size, with two months of calls. It is the demo of
// `bursar dev`, the fixture of the browser tests, and the load of `bursar bench console`.
//
// A company has teams with a lead, a monthly budget and a shared key, and people who run coding
// agents with keys of their own. A few people never call, a few reach their daily limit, a few
// calls have an uncertain cost, and one shared key has a spike.
//
// # Invariants
//
// A call's id, time and usage follow from the caller and the day alone, which seed its dice. So a
// call that is sent again, as after a restart, counts once.
//
// Everybody who calls at all does so in any 14 days, whatever the date and Size.Calls. So a test
// can rely on the number of spenders.
//
// The package uses only the public API. Nobody in it is a real person.
//
//	company.go   the teams and people of a size
//	session.go   a person's calls; the shape of an agent's session
//	workday.go   a whole day of such sessions, for `bursar bench gateway`
//	service.go   a program's calls
//	history.go   everybody's calls as events, and sending them
//	bill.go      what a vendor bills for some of the people
//	create.go    the teams, members and keys in an account
//
// It also generates a vendor of credits, with a long tail of small customers and a few enterprises:
//
//	vendor.go          the customers and their calls
//	vendor_create.go   their budgets, grants, keys and plans in an account
//	vendor_demo.go     a dozen of them with priced plans, for `bursar dev`
package company
