// Package example has the requests and responses that the API reference shows.
//
// story.json lists them in order, from an empty node on. The requests are written by hand. A test in
// internal/test/producttest sends them to a node, and fails if a response differs from the recorded response.
// After you add a request or change a response, run RecordCommand, and then generate the reference.
//
//	story.go   the steps, and their file
//	curl.go    a step as a command
//	format.go  JSON for reading
package example
