//go:build !darwin

package kernelboot

import (
	"os"
	"strings"
)

// ID returns the UUID of the present run, or "" if the system does not tell.
func ID() string {
	text, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has it
	return strings.TrimSpace(string(text))
}
