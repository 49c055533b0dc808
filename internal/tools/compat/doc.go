// Command compat records what a release offers to programs. Its tests fail if the working tree no
// longer offers all of that.
//
//	go run ./internal/tools/compat NAME SOURCE_DIR
//
// writes testdata/releases/NAME. The tests describe the working tree with the same code, so they
// need neither git history nor an old binary. docs/reference/compatibility.md says what is promised.
//
//	main.go       describes a source tree, and records it
//	surface.go    the description, one line for each thing on offer, and what counts as a break
//	goapi.go      the exported declarations of client/..., compared by apidiff
//	source.go     from the source: field tags, settings, metrics, environment variables
//	program.go    from the built program: commands and flags; starts it as a node
//	openapi.go    from the node: the control plane's OpenAPI document
//	requests.go   from the node: responses to testdata/requests.txt, for what that document lacks
package main
