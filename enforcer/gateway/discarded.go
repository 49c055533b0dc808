package gateway

// The hazard: after `bursar restore --discard-secrets`, a provider, an MCP server or a guardrail has its settings and no
// secrets. Left out, it would let a call go to another provider than the account has chosen, or go unscanned. So it keeps
// its place, is sent nothing, and refuses the requests that get to it. All other requests are served.

// discardedError refuses a request that needs a secret which a restore has discarded.
func discardedError(kind, id string) error {
	return &gatewayError{message: "A restore from backup has discarded the secrets of " + kind + " " + id + ". Ask an admin to enter them again."}
}

// missingSecrets returns the refusal of a request that has got to this provider, or nil. A proxy has credentials of its own.
func (r route) missingSecrets() error {
	if !r.Discarded || r.external {
		return nil
	}
	return discardedError("provider", r.ID)
}
