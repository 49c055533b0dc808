// Package archtest holds no code, only tests of the module's structure: which
// package may import which, that the replicated state machine reads no clock
// and no network, that each doc.go names the files of its package, that each new
// export of client/... is listed, what a user of client downloads and compiles,
// that one function builds the commands that people paste, what keeps the build quick,
// and that the program type-checks for Windows and macOS.
package archtest
