// Example is the backend of a product with an AI feature, made to be copied. Each customer has a
// plan with monthly credits, and departments whose users each have a daily limit. In a checkout:
//
//	go run ./client/example
//
// It starts a temporary Bursar node, and its model is a stub, so it needs no account anywhere.
// Replace bursartest.Launch with your cluster's addresses and a backend token, callModel with your provider's SDK,
// and signedIn with your sessions.
//
//	main.go      the server's start and shutdown
//	customer.go  the operator's setup, a customer's sign-up, and its tree
//	ask.go       the handler that calls the model under a hard limit
//	search.go    a handler with a fixed price, which checks and then records
//	metrics.go   counts of decisions, and of commits that wait
package main
