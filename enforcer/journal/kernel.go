package journal

import (
	"encoding/hex"
	"strings"

	"github.com/bursar-dev/bursar/internal/kernelboot"
)

// KernelBoot identifies one run of the operating system's kernel. What write(2) has handed to the
// kernel is safe as long as that kernel runs.
type KernelBoot [16]byte

// ThisKernelBoot returns the present one, or zero if the system does not tell. Zero never equals
// anything, so it always counts as another boot.
func ThisKernelBoot() KernelBoot {
	var b KernelBoot
	digits := strings.ReplaceAll(kernelboot.ID(), "-", "")
	if len(digits) != hex.EncodedLen(len(b)) {
		return KernelBoot{}
	}
	if _, err := hex.Decode(b[:], []byte(digits)); err != nil {
		return KernelBoot{}
	}
	return b
}

func (b KernelBoot) same(o KernelBoot) bool { return b == o && b != KernelBoot{} }
