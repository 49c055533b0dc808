// Clientgen writes the control plane's types, methods and errors for the Python and TypeScript clients. Run it in the
// repository's root:
//
//	go run ./cmd/bursar openapi | go run ./internal/tools/clientgen
//
// With -check it writes nothing, and fails if a file is stale.
//
//	main.go                  flags and files
//	schema.go                the part of JSON Schema that the OpenAPI document uses
//	operation.go             the document's operations, and the methods that each gets
//	codes.go                 the codes of both planes as types, and an error class for each
//	python.go                TypedDicts
//	python_operations.go     the methods of Admin and AsyncAdmin
//	typescript.go            type aliases
//	typescript_operations.go the methods of Admin
package main
