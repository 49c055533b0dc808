// Example is the backend of a product with an AI feature, made to be copied. Each customer has a
// monthly budget, and each of their users a daily one. In a checkout:
//
//	go run ./client/example
//
// It starts a temporary Bursar node, and its model is a stub, so it needs no account anywhere.
// Replace startNode with your cluster's addresses and tokens, callModel with your provider's SDK,
// and signedInUser with your sessions.
//
//	main.go      the server's start and shutdown
//	customer.go  a customer's tree and budgets, and what a user has spent
//	ask.go       the handler that calls the model under a hard limit
//	node.go      a temporary node, for this demo and for tests
package main
