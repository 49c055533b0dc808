// Package capacity has the one table of the limits that an install reaches by growing. `bursar doctor` and the alerts
// capacity.low and capacity.full both read it, so a limit that joins the table is announced.
//
// It is not for: budgets and rate limits, which users set; or the bounds of one request.
//
//	table.go   the limits, and how full each is
//	near.go    which are nearly reached, and their alerts
package capacity
