// Package attempt defines how one request of a gateway to one provider has ended. Providers' health, metrics and
// log exports are all told the same [Outcome].
package attempt
