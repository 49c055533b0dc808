package admintest

import (
	"context"
	"net/http"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
)

// The constructors of package admin. A test inside one of its packages cannot import it, because admin imports
// that package. So each package hands them to Main from an external test file.
var (
	NewHandler func(api.Config) http.Handler
	NewHolders func(api.Config) func(ctx context.Context, within string, in client.HolderRequest) client.HolderResponse
	document   func() []byte
)

// Main runs a package's tests with admin.New, admin.Holders and admin.Document.
func Main(m *testing.M, newHandler func(api.Config) http.Handler,
	newHolders func(api.Config) func(context.Context, string, client.HolderRequest) client.HolderResponse, openAPI func() []byte) {
	NewHandler, NewHolders, document = newHandler, newHolders, openAPI
	m.Run()
}
