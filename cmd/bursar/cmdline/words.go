package cmdline

import (
	"fmt"
)

// Version is the program's version, as a command's Run method receives it.
type Version string

// NodesOf counts nodes in words.
func NodesOf(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}
