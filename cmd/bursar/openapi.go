package main

import (
	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin"
)

// openapiCmd is `bursar openapi`.
type openapiCmd struct{}

// Help implements kong's HelpProvider.
func (openapiCmd) Help() string {
	return "Every node serves the same document at /openapi.json. No node needs to run: use it to generate clients, or to compare two versions."
}

// Run prints the document.
func (openapiCmd) Run(k *kong.Context) error {
	_, err := k.Stdout.Write(append(admin.Document(), '\n'))
	return err
}
