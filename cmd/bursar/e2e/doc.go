// Package e2e runs the program as real processes, for the tests in the packages below it. Each of
// those has related subjects, and its small cases stay far below the ten minutes that `go test` gives a package.
//
//	program.go             building the program once for all packages; Main, Long, NotShort, NotInstalled
//	process*.go, ports.go  one run of the program; ports that no other test gets
//	roots.go               the environment of such a run
//	datadir.go             where nodes keep their state
//	cluster.go             nodes that are started, killed and asked
//	request.go             HTTP calls, once or until the cluster can answer
//	command.go, dev.go     commands against a cluster; `bursar dev`
//	load.go, books.go      clients that keep their own books, and the comparison with the cluster's
//	peernet.go             the network between the nodes, cut and delayed
//	issuer.go              an identity provider that can be saved
//	browser.go             the console's tests in Chromium
//	balancer.go            the real haproxy in front of the nodes
package e2e
