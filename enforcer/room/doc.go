// Package room is a node's account of one budget: how much of its lease it may still give out.
//
// It is a wall. The numbers are unexported, and what has been taken comes back in two ways only:
//
//   - Undo takes a receipt (Taken, Pending) of something that nobody has been told of. Keep destroys the receipt.
//   - Follow takes an fsm.Witness, which exists only while the log is being applied.
//
// So no code can free what a reservation holds on the word of a clock, a caller or another node.
//
// It is not for: deciding calls, waiting, or talking to the leader (package enforcer).
//
// # Map
//
//	room.go     the terms, and how they add up
//	take.go     setting room aside, and the receipts
//	follow.go   what the log does to it
package room
