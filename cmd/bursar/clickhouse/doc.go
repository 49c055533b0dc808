// Package clickhouse adds up the ledger's archive in ClickHouse, through its HTTP interface. It is a report.Engine.
//
// It is not for: deciding which queries go there, or grouping and paging their sums (package report).
//
// Invariants:
//   - The text of a query is one of three constants. Every value travels as a query parameter.
//   - A result counts only if ClickHouse has seen exactly as many lines as the files have. So a file that it
//     cannot find is an error, and never a smaller sum.
//
// Files:
//
//	engine.go   the request and its response
//	query.go    the query, its parameters and its rows
package clickhouse
