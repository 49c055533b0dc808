package failover

import (
	"context"

	"github.com/bursar-dev/bursar/client/internal/vendorerror"
)

// EarlyError says that a response with success was an error before any output. The call has cost nothing, and keeps its
// reservation. The response comes with this error, and is in memory, in case no further attempt succeeds.
type EarlyError struct{ vendorerror.Reading }

func (*EarlyError) Error() string { return "the provider's response is an error" }

type resendKey struct{}

// WithResend marks a request whose sender wants an EarlyError although it has no spare provider.
func WithResend(ctx context.Context) context.Context {
	return context.WithValue(ctx, resendKey{}, true)
}

// MayResend reports whether a context is from WithResend.
func MayResend(ctx context.Context) bool { return ctx.Value(resendKey{}) != nil }
