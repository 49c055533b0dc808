// Command compat records what a release's manual shows to programs. Its tests fail if the working
// tree lacks a part of that, unless CHANGELOG.md names it.
//
//	go run ./internal/tools/compat NAME SOURCE_DIR
//
// writes testdata/releases/NAME. The tests describe the working tree with the same code, so they
// need neither git history nor an old binary. docs/compatibility.md says what is promised.
//
//	main.go       describes a source tree, and records it
//	surface.go    the description, one line for each thing on offer, and what counts as a break
//	changelog.go  the name under which the changelog announces a break
//	gonames.go    the exported names of client/..., and which of them the manual shows
//	source.go     from the source: field tags, settings, metrics, environment variables
//	program.go    from the built program: commands and flags; starts it as a node
//	openapi.go    from the node: the control plane's OpenAPI document
//	requests.go   from the node: responses to testdata/requests.txt, for what that document lacks
package main
