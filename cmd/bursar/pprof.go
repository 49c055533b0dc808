package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"runtime"
	"time"

	"github.com/bursar-dev/bursar/cmd/bursar/node"
	"github.com/bursar-dev/bursar/internal/message"
)

// How contention is sampled while --pprof-addr is set: one of this many mutex contentions, and one
// blocking event in this much time. Neither costs a measurable amount.
const (
	mutexSampled = 100
	blockSampled = time.Millisecond
)

// pprofServer serves the runtime's profiles. They show what a node has in memory, so they are
// served on loopback only.
type pprofServer struct{ server *http.Server }

// validPprofAddr returns why an address may not serve profiles, or nil. An empty address is valid.
func validPprofAddr(flag, addr string) error {
	if addr == "" {
		return nil
	}
	if _, _, err := node.SplitAddr(addr); err != nil {
		return fmt.Errorf("%s %q: %w", flag, addr, err)
	}
	if !isLoopback(addr) {
		return message.New("%s %q must be a loopback address, because profiles expose the process's memory. Use 127.0.0.1:PORT, and reach it over SSH.", flag, addr)
	}
	return nil
}

// startPprof serves profiles on addr. Without an address it does nothing.
func startPprof(flag, addr string, log *slog.Logger) (*pprofServer, error) {
	if addr == "" {
		return &pprofServer{}, nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	runtime.SetMutexProfileFraction(mutexSampled)
	runtime.SetBlockProfileRate(int(blockSampled))
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	p := &pprofServer{&http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}}
	log.Info("serving profiles", "addr", l.Addr().String())
	go func() {
		if err := p.server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			log.Warn("profiles are no longer served", "error", err)
		}
	}()
	return p, nil
}

// close ends it at once, even while a profile is being taken.
func (p *pprofServer) close() error {
	if p.server == nil {
		return nil
	}
	return p.server.Close()
}
