package admintest

import (
	"context"
	"net/http"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// The constructors of package admin. This package cannot import it, because tests inside admin and inside its
// packages use the rig. So a TestMain hands them over.
var (
	NewHandler func(api.Config) http.Handler
	NewHolders func(api.Config) func(ctx context.Context, within string, in nodeapi.HolderRequest) nodeapi.HolderResponse
	document   func() []byte
)

// Main runs a package's tests with admin.New, admin.Holders and admin.Document.
func Main(m *testing.M, newHandler func(api.Config) http.Handler,
	newHolders func(api.Config) func(context.Context, string, nodeapi.HolderRequest) nodeapi.HolderResponse, openAPI func() []byte) {
	NewHandler, NewHolders, document = newHandler, newHolders, openAPI
	suite.CollectLessOften()
	suite.Overlap()
	m.Run()
}

// MainWithRoutes runs a package's tests with only the routes that register adds. It is for tests of unexported names,
// which must not import admin: see package routetest.
func MainWithRoutes(m *testing.M, register func(*api.API, api.Config)) {
	newHandler := func(c api.Config) http.Handler {
		a := api.New(c)
		register(a, c)
		return a.Handler()
	}
	openAPI := func() []byte {
		a := api.New(api.Config{})
		a.DescribeResponses()
		register(a, api.Config{})
		a.ServeDocument(a.Document) // completes the document
		return a.Document()
	}
	Main(m, newHandler, nil, openAPI)
}
