// Package proxied has the errors of a request that goes through a company's proxy. Package outbound returns them, and the
// gateway tells its users what to do about them.
package proxied
