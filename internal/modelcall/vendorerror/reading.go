package vendorerror

// Cause is why a provider has responded with an error.
type Cause int

// The causes.
const (
	BadRequest        Cause = iota // the request is refused, and no row knows why
	NotFound                       // the model, or a stored object that the request names; also any 4xx without a row
	RequestTimeout                 // a 408, which blames the sender
	Timeout                        // the provider, or a proxy in front of it, has given up waiting
	KeyRejected                    // the credential is wrong or has expired
	Forbidden                      // the credential may not use the model or the region
	OutOfCredit                    // the account at the provider has no money left, or has reached its spend limit
	RateLimited                    // the same request can pass later
	ServerError                    // the provider is overloaded or has failed
	OutputRefused                  // the model has run, and the provider does not return its output
	Blocked                        // a content filter has stopped the prompt or its output
	RequestFault                   // the request is too long, or has a wrong parameter or image
	UnmetPrecondition              // of the account at the provider, or of a file that the request names
	Unnamed                        // an error within a response with success, whose code no row has

	// These are found only in a Response with an added limit.

	WrongLimitName  // the server does not know the field
	LimitTooLarge   // it can never fit the model, its context window, or the plan's tokens a minute
	LimitOverCredit // the payer's credit covers only a lower limit
)

// Billing is what a provider bills for an error response.
type Billing int

// What can be billed.
const (
	BillsNothing Billing = iota
	BillsUnknown         // the provider may have worked on the call, or may still do so
	BillsPrompt
	BillsLimit // the prompt, and output up to the request's limit
)

// Reading is what an error response means. It has no text that the provider chose.
type Reading struct {
	Cause   Cause
	Billing Billing

	// The bounds that come with LimitTooLarge and LimitOverCredit, in tokens; 0: the provider has stated none.
	MaxOutput int64
	Window    int64 // of the prompt and the output together
	Excess    int64 // by which the request has passed a bound
}

// BlamesProvider reports whether the provider, its credential or its credit has failed, and not the request.
func (r Reading) BlamesProvider() bool {
	switch r.Cause {
	case Timeout, KeyRejected, Forbidden, OutOfCredit, RateLimited, ServerError, Unnamed:
		return true
	}
	return false
}

// Unexplained reports whether an error is an unbilled refusal whose reason the table does not know.
func (r Reading) Unexplained() bool {
	return r.Cause == BadRequest || r.Cause == UnmetPrecondition || r.Cause == Unnamed
}

// LacksSomething reports whether this provider lacks what another may have. Any caller can cause that, such as by
// naming a model, so it pauses nobody.
func (r Reading) LacksSomething() bool { return r.Cause == NotFound || r.Cause == UnmetPrecondition }

// FailsOver reports whether another provider can take the call without its being billed twice.
func (r Reading) FailsOver() bool { return r.BlamesProvider() && r.Billing == BillsNothing }

// MayStillRun reports whether a proxy may have hung up on a provider that is still at work, and that bills the call.
func (r Reading) MayStillRun() bool {
	timedOut := r.Cause == Timeout || r.Cause == RequestTimeout
	return timedOut && r.Billing != BillsNothing
}
