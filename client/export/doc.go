// Package export sends a record of each call to the log exports (sinks) that want it. A sink that is slow or away
// costs calls nothing: its records wait in memory, and what does not fit is dropped and counted. Prompts and responses
// never touch a disk.
//
// A program that uses client.Transport needs only NewWatcher and Sink:
//
//	watcher, err := export.NewWatcher(slog.Default(), export.Sink{Type: export.SinkHTTP, URL: "https://example.com/calls"})
//	if err != nil {
//		return err
//	}
//	defer watcher.Close(ctx)
//	transport := &client.Transport{Client: c, Call: who, Watcher: watcher}
//
// Record is the JSON that an HTTP sink gets. The other names are what the gateway builds its own exports on, and may change.
package export

// The files of this package:
//
//	watcher.go   Watcher, for a client.Transport
//	sink.go, record.go   Sink and Record
//	exporter.go  a call's record, from its admission until it has both an outcome and its usage
//	text.go      the question and the answer, without their API's framing
//	queue.go     the queue of each sink, within one bound for all
//	deliver.go, cost.go   requests and retries; the costs of a request's records
//	names.go     the names that a sink without content does not get
//	otlp.go, trace.go   records as OpenTelemetry spans, in the caller's trace
//	encoding.go  the body of a request, and of OTLP's response
