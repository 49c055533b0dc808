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
	return "Every node serves the same document at /openapi.json, on that plane's address. No node needs to run: use it to generate clients, or to compare two versions."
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
