package ctl

import (
	"io"

	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

func offline() *cli.Conn { return &cli.Conn{Warnings: io.Discard} }
