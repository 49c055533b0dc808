// Command shiftclock makes the go command link programs whose time.Now is some seconds ahead. `.ci/run dates` uses it:
//
//	go test '-toolexec=shiftclock SECONDS' ./...
//
// It changes one constant in the linker's output. So nothing is compiled again, the machine's clock stays as it is, and
// the product has no code for it. It knows that constant's instruction for amd64 only, and fails if it does not find it.
// Virtual time and the times of files are not shifted. .ci/shiftclock.c does the same for programs in other languages.
package main
