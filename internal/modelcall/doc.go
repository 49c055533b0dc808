// Package modelcall has no code. The packages below it read, estimate and meter calls to model providers, for both the
// SDK's Transport and the gateway. A node reads reported usage objects with provider, too. They know nothing of a cluster.
//
//	provider      the providers' wire formats: requests, streams and usage
//	meter         estimates of what a call will use, and has used so far
//	attachment    the size of images, audio and documents in a request
//	promptcache   which prompts a provider has probably cached
//	pricename     the names under which a model may be priced
//	estimate      what a call that is charged a worst case has probably used
//	vendorerror   what a provider's error means
//	failover      whether another provider may take a call over
//	attempt       how one attempt at a provider has ended
//	secretscan    Bursar's own keys and tokens in a text
//	header        the form of the headers that users add to requests
//	bidi          direction overrides in the names that refusals and other sentences have
//	resend        calls that a client sends again
//	bodies, fair  memory for bodies, and its division among accounts
//
// The packages jsonbound, jsonscan, jsonstring, sequence and stack are their helpers.
package modelcall
