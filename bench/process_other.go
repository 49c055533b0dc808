//go:build !linux

package bench

import (
	"errors"
	"time"
)

// readMemory is known on Linux only.
func readMemory(int) Memory { return Memory{} }

// processCPU is known on Linux only.
func processCPU(int) time.Duration { return 0 }

// threadActivity is known on Linux only.
func threadActivity(int) (map[string]activity, error) {
	return nil, errors.New("idle nodes can be measured on Linux only")
}
