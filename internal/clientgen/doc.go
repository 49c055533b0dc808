// Clientgen writes the control plane's types for the Python and TypeScript clients. Run it in the
// repository's root:
//
//	go run ./cmd/bursar openapi | go run ./internal/clientgen
//
// With -check it writes nothing, and fails if a file is stale. Descriptions are left out, so only a
// change of the JSON makes a file stale.
//
//	main.go        flags and files
//	schema.go      the part of JSON Schema that the OpenAPI document uses
//	python.go      TypedDicts
//	typescript.go  type aliases
package main
