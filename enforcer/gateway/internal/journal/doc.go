// Package journal makes every billed call stand in the ledger once, although this process may end at any moment.
// journal.go follows the calls, and file.go has its format. keep.go and supersede.go send a refused event again.
// gather.go lets events wait for each other. unsent.go has the calls that no provider has got, and frees their reservations.
//
// Lines are handed to the kernel before what they announce is done, which outlives the process. What a
// crash of the machine takes with it is charged by the node that holds the reservation. There are ids,
// amounts and names in it, and neither content nor secrets.
//
// Invariant: of each call that was begun and not ended, calls has what the file says.
package journal
