// Package suite decides how long the searches of a test run are, and how many of its tests run side by side.
//
//	go test -short ./...           no processes, and the fewest cases
//	go test ./...                  every test; random searches and benchmark drivers run a small case
//	BURSAR_FULL=1 go test ./...    those at full length, as in .ci/run full
//	BURSAR_LONG=1 go test ./...    longer still, with measurements that take minutes
//
// A small case makes the same assertions as the full one.
package suite
