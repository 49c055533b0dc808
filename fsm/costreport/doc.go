// Package costreport keeps what automatic reconciliation needs in the replicated state: which cost reports
// of providers to read, with their sealed admin keys, and the latest results. It decides when a run is due
// and when it raises an alert. Package admin reads the reports and the ledger.
//
// A report belongs to an account or to the whole cluster. The results of the cluster's sum all accounts, so
// its alerts go to the account that operates the cluster, and have no amounts.
//
// A result counts only for the revision of the report that it was made from, and recording it starts the
// next revision. So no run is recorded twice, whatever is retried or elected, and none for settings that
// have changed meanwhile.
//
//	state.go    reports, runs and the schedule
//	purge.go    how an account leaves them
//	command.go  changes, results and alerts
//	bill.go     reports that are booked instead: vendors' bills by person
//	entry.go    manual entries
package costreport
