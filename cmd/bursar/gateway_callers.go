package main

import (
	"errors"
	"fmt"

	"github.com/bursar-dev/bursar/enforcer/gateway"
)

// callerFlags say what a gateway's callers may reach.
type callerFlags struct {
	GatewayOrigins []string `help:"Web origin whose pages may call the gateway, such as https://app.example.com; repeatable. Default: any origin may call models, but only localhost may call MCP servers." placeholder:"ORIGIN"`
	GatewayObjects []string `help:"Let an account use a file, vector store or other object that was created directly at a shared provider, not through the gateway. Example: acme=vs_123. Use *=vs_123 for every account, or acme=vs_* for every ID that starts with vs_. Repeatable." placeholder:"ACCOUNT=ID"`
}

func (f *callerFlags) check() (all error) {
	for _, origin := range f.GatewayOrigins {
		if err := gateway.CheckOrigin(origin); err != nil {
			all = errors.Join(all, fmt.Errorf("--gateway-origins: %w", err))
		}
	}
	for _, text := range f.GatewayObjects {
		if _, err := gateway.ParseObjectGrant(text); err != nil {
			all = errors.Join(all, fmt.Errorf("--gateway-objects: %w", err))
		}
	}
	return all
}

// grants returns --gateway-objects, which check has accepted.
func (f *callerFlags) grants() (all []gateway.ObjectGrant) {
	for _, text := range f.GatewayObjects {
		g, _ := gateway.ParseObjectGrant(text)
		all = append(all, g)
	}
	return all
}
