package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/bursartest"
)

// account is the vendor's own. Its customers are entities in it.
const account = "acme"

// app has the two clients, which all requests share. Both use one token with the role backend.
type app struct {
	bursar *client.Client
	admin  *client.Admin
}

func connect(dataURL, adminURL, token string) (*app, error) {
	bursar, err := client.New(client.Options{Endpoints: []string{dataURL}, Token: token, OnDecision: countDecision})
	if err != nil {
		return nil, err
	}
	admin, err := client.NewAdmin([]string{adminURL}, token)
	if err != nil {
		bursar.Close()
		return nil, err
	}
	return &app{bursar: bursar, admin: admin}, nil
}

func (a *app) close() {
	a.bursar.Close()
	a.admin.Close()
}

func main() {
	address := flag.String("listen", "127.0.0.1:8000", "address to listen on")
	flag.Parse()
	if err := run(*address); err != nil {
		log.Fatal(err)
	}
}

func run(address string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	log.Print("starting a temporary node; the first run builds it, unless BURSAR_PROGRAM names the bursar program")
	node, err := bursartest.Launch(ctx, bursartest.WithAccount(account))
	if err != nil {
		return err
	}
	defer node.Close()
	token, err := setUp(ctx, node.Admin)
	if err != nil {
		return err
	}
	a, err := connect(node.URL, node.AdminURL, token)
	if err != nil {
		return err
	}
	defer a.close() // after the server's shutdown, so that the last calls are recorded
	if err := a.signUp(ctx, "globex"); err != nil {
		return err
	}
	if err := a.addUsers(ctx, "globex", "sales", "ada"); err != nil {
		return err
	}
	if err := a.addUsers(ctx, "globex", "research", "ben"); err != nil {
		return err
	}
	return a.serve(ctx, address)
}

// serve handles requests until ctx ends, and then waits for those under way.
func (a *app) serve(ctx context.Context, address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("Repeat this until it is refused:\n  curl -d prompt=Hello 'http://%s/ask?user=globex-ada'\n", listener.Addr())
	fmt.Printf("See what everybody has used, and can still spend:\n  curl 'http://%s/usage?user=globex-ada'\n", listener.Addr())

	mux := http.NewServeMux()
	mux.HandleFunc("POST /ask", a.ask)
	mux.HandleFunc("POST /search", a.search)
	mux.HandleFunc("GET /usage", a.usage)
	mux.HandleFunc("GET /metrics", a.metrics)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return server.Shutdown(ctx)
}
