// Command mutants shows that the tests would notice: it plants bugs, one at a time, and
// runs the test that has to fail for each.
//
//	go run ./internal/tools/mutants                  all of them
//	go run ./internal/tools/mutants -only journal    those whose name matches
//	go run ./internal/tools/mutants -list            what there is
//
// The tree is never changed: a planted bug is compiled from an overlay. It exits with 1
// if a bug survives, cannot be planted any more, does not compile, or makes its test hang or crash.
//
// main.go chooses them, plant.go compiles and runs their tests, and switch.go lets one binary have many bugs.
// table*.go hold the bugs. A developer who changes a line that one of them changes is told by
// TestEveryBugCanBePlanted or TestEveryBugCompiles, and moves it along.
package main
