package main

import (
	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/enforcer/server"
)

// openapiCmd is `bursar openapi`.
type openapiCmd struct {
	Plane string `help:"API to describe: control (administration) or data (checking calls and recording usage)." enum:"control,data" default:"control" placeholder:"PLANE"`
}

// Help implements kong's HelpProvider.
func (openapiCmd) Help() string {
	return "Use the document to generate clients, or to compare two versions. This command works without a running node. Nodes also serve each API's document at /openapi.json on that API's port."
}

// Run prints the document.
func (c openapiCmd) Run(k *kong.Context) error {
	document := admin.Document
	if c.Plane == "data" {
		document = server.Document
	}
	_, err := k.Stdout.Write(append(document(), '\n'))
	return err
}
