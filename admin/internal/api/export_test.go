package api

// The tests that need the whole control plane are in package api_test, because their rig imports this package.
const (
	MaxBodyBytes     = maxBodyBytes
	MaxRefusedAtOnce = maxRefusedAtOnce
	MaxRequests      = maxRequests
	MaxShownBytes    = maxShownBytes
	RefusedPause     = refusedPause
)

var (
	KeyAs            = keyAs
	NewVerifiedToken = newVerifiedToken
)

// WithTrustedToken returns the caller as a trusted token that acts as its key.
func (i Identity) WithTrustedToken(t *VerifiedToken) Identity {
	i.trusted = t
	return i
}
