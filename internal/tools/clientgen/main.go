package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

const (
	command = "go run ./cmd/bursar openapi | go run ./internal/tools/clientgen"
	header  = "Code generated from the OpenAPI document. DO NOT EDIT."

	pythonDir     = "client/python/src/bursar/"
	typescriptDir = "client/typescript/src/"
)

func main() {
	check := flag.Bool("check", false, "write nothing, and fail if a file is stale")
	flag.Parse()
	if err := run(os.Stdin, ".", *check); err != nil {
		fmt.Fprintln(os.Stderr, "clientgen:", err)
		os.Exit(1)
	}
}

func run(document io.Reader, root string, check bool) error {
	schemas, operations, err := readDocument(document)
	if err != nil {
		return err
	}
	problems, err := addCodes(schemas, filepath.Join(root, dataPlaneFile))
	if err != nil {
		return err
	}
	put := func(name, text string) error {
		path := filepath.Join(root, name)
		if !check {
			return os.WriteFile(path, []byte(text), 0o644)
		}
		if old, err := os.ReadFile(path); err != nil || string(old) != text {
			return fmt.Errorf("%s is stale; run: %s", name, command)
		}
		return nil
	}
	return errors.Join(
		put(pythonDir+"control.py", python(schemas)),
		put(pythonDir+"_operations.py", pythonOperations(operations)),
		put(pythonDir+"problems.py", pythonProblems(problems)),
		put(typescriptDir+"control.ts", typescript(schemas)),
		put(typescriptDir+"operations.ts", typescriptOperations(operations)),
		put(typescriptDir+"problems.ts", typescriptProblems(problems)),
	)
}
