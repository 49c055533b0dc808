// Package export sends a record of each call to the log exports (sinks) that want it. A sink that is slow or away
// costs calls nothing: its records wait in memory, and what does not fit is dropped and counted. Prompts and responses
// never touch a disk.
//
//	record.go    Record and Sink
//	exporter.go  a call's record, from its admission until it has both an outcome and its usage
//	text.go      the question and the answer, without their API's framing
//	queue.go     the queue of each sink, within one bound for all
//	deliver.go   costs, requests and retries
//	otlp.go, trace.go   records as OpenTelemetry spans, in the caller's trace
package export
