// Package reference writes the pages of docs/reference. They depend on the source alone, never on the
// machine or the date. The program does not import this package: a test in cmd/bursar calls it, and
//
//	go generate ./cmd/bursar
//
// has that test write the pages. A page without the Marker is written by hand, and the test leaves it alone.
//
//	api.go        an API, from its OpenAPI document
//	schema.go     its types
//	control*.go   the control plane's index, and its pages by subject
//	examples.go   the requests and responses of package example
//	cli.go        commands, from the parser's model
//	settings.go   the flags of servers, and the environment
//	metrics.go    metrics, from their declarations in the source
//	gateway.go    the gateway's routes and headers, and the presets of providers
//	limits.go     sizes, counts and times, from their constants
//	alerts.go     the events of alerts
//	quirks.go     what translation knows of servers and models
//	source.go     reads constants and tables from the source
//	markdown.go   pages, tables and escapes
package reference
