package attempt

import "time"

// Target is a provider, and its name for the model of a call.
type Target struct {
	Provider, Kind string
	Own            bool // the provider is the calling account's own
	Model          string

	// BaseURL and Credential tell a corrected provider from the one that failed.
	BaseURL, Credential string
}

// Request is what a client's retry has in common with its first try. Another request that is alike only tries its
// providers in another order.
type Request struct {
	Key, Model string
	Bytes      int
}

// Result says who is responsible for how an attempt has ended.
type Result int

// The results of an attempt.
const (
	Served       Result = iota // the provider has responded well, for as long as it was listened to
	Rejected                   // the provider has responded that the request is wrong
	Failed                     // the provider, its credential or its credit has failed
	Unanswered                 // the provider had long been silent when the client's absence or a budget ended the call
	Canceled                   // the call was ended before it showed anything about the provider
	GatewayFault               // the gateway lacks disk, memory or sockets
)

// Outcome is the end of an attempt. It refers to no request and no response.
type Outcome struct {
	Account string // empty: the call was free
	Target
	Result Result
	Status int // of the provider's response; 0: there was none

	// Failure is why the client got no whole response: a status, a refusal's code, or client.FailureCanceled and its
	// siblings. Cause says in words why the provider has failed, and has no text that the provider chose.
	Failure, Cause string
	ClientLeft     bool // before the end of a successful response

	Request    Request
	RetryAfter time.Duration // of a rate limit; 0: it names none
	Lacks      bool          // it is rejected for what this provider lacks, such as the model

	Latency         time.Duration // from the request to the start of its response
	FirstByte, Took time.Duration // from the call's admission to the start of the response, and to its end
}

// Succeeded reports whether the provider's response began with success.
func (o *Outcome) Succeeded() bool { return o.Status/100 == 2 }
