// Package stack gives a new goroutine the stack that it will need, while it has few frames. Otherwise the runtime
// doubles the stack several times on the way down, and adjusts every frame each time.
//
// It is not for: more than the goroutine needs anyway, which would cost each waiting stream memory.
package stack

// Frames that make a stack of so many KiB.
type (
	KiB8  [4 << 10]byte
	KiB16 [8 << 10]byte
	KiB32 [16 << 10]byte
)

// Grow has the stack hold a Frame.
//
//go:noinline
func Grow[Frame KiB8 | KiB16 | KiB32]() {
	var frame Frame
	keep(&frame)
}

// keep stops the compiler from leaving the frame out.
//
//go:noinline
func keep[Frame any](*Frame) {}
