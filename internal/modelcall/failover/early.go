package failover

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

// EarlyError says that a response with success was an error before any output. The call has cost nothing, and keeps its
// reservation. The response comes with this error, and is in memory, in case no further attempt succeeds.
type EarlyError struct{ vendorerror.Reading }

func (*EarlyError) Error() string { return "the provider's response is an error" }

// The start of a stream is withheld until its first output, but only so long after its first event, since a model may
// reason for minutes.
const (
	Usually = 2 * time.Second
	// InSearch is for a provider that is only asked whether it can read a conversation. Another one is known to be up.
	// It also bounds the wait for the first byte of such a stream.
	InSearch = 20 * time.Second
)

type withholdKey struct{}

// Withhold marks a request whose sender wants an EarlyError for so long, whether or not it has a spare provider.
func Withhold(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, withholdKey{}, d)
}

// Withheld returns the time of Withhold, or 0.
func Withheld(ctx context.Context) time.Duration {
	d, _ := ctx.Value(withholdKey{}).(time.Duration)
	return d
}
