// Package batchmock is a provider for tests that runs OpenAI's and Anthropic's batches when it is told to.
//
// A request's custom_id decides its result: "fail…" is an error, "late…" expires, and any other succeeds with
// Input and Output tokens.
//
//	provider.go   the routes, and the batches and files behind them
package batchmock
