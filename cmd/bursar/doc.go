// Command bursar is the whole product in one binary: a node (serve), a cluster to try out (dev), a
// gateway, and the tools around them.
//
// This package has flags, wiring and commands, and no logic. Package enforcer decides what a call
// may spend, and package fsm how much a node may lease.
//
//	parser.go, help.go        the parser of a command line; the first page of help
//	main.go, config.go        the command tree, exit codes, signals; flags from a YAML file
//	node/                     one node, from its data directory to its open ports, and back
//	ctl/                      the clients of the API, one file for each resource
//	apply/                    configuration from a file, and an account's export as such files
//	cli/                      what those commands share: connections, flags, edits and output
//	dev/                      three nodes in one process, with a demo company
//	recovery/                 everything out of a cluster, and into a new one: backup, salvage, restore
//	resend/                   a ledger's export as events, for ingest after a restore
//	benchcmd/                 measuring a cluster
//	cmdline/                  the flags, names and ports that those share
//	login/, clickhouse/       a member's login from a terminal; usage queries by ClickHouse
//	litellm/                  what a LiteLLM installation becomes, for ctl to write
//	e2e/                      tests that run the program as real processes
//	init.go                   the files of a new cluster
//	serve.go, outside.go      the flags of a node; its public URL and mail
//	gateway*.go               a gateway by itself, and what its callers may reach
//	edge.go, roots.go         flags of both: TLS, proxies, draining, failing open; whom the process trusts
//	archive_flags.go          the flags of sealing and of the ledger's archive
//	doctor*.go, doctor/       checks of settings and of a running cluster
//	certs.go, pprof.go        certificates for nodes; profiles
//	openapi.go, version.go    what the program says of itself
package main
