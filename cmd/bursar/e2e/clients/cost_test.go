//go:build unix

package clients

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// costOperations are the steps that each client's bench script knows:
//
//	bare     a check as the language's plainest keep-alive request, to one node
//	check    a check by the client
//	call     a reservation and its commit
//	ingest   one event, until a majority has it on disk
//	redis    INCRBY, by Redis's usual client
var costOperations = []string{"bare", "check", "call", "ingest", "redis"}

// TestWhatEachClientCosts is run on demand: BURSAR_COMPARE=rounds. It prints the table of bench/README.md, with each
// figure's median, and asserts only that no operation has failed.
func TestWhatEachClientCosts(t *testing.T) {
	rounds, _ := strconv.Atoi(os.Getenv("BURSAR_COMPARE"))
	if rounds < 1 {
		t.Skip("runs with BURSAR_COMPARE=rounds")
	}
	drivers := append([]driver{{name: "go", do: measureGo}}, startScripts(t, "bench")...)
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("bench", 1e15)
	var token client.Token
	create(c, "/v1/tokens", client.Token{Name: "bench", Role: "service", Account: new(e2e.Account)}, &token)
	job := step{
		Token: token.Token, Redis: startRedis(t),
		Request: &client.CheckRequest{Account: e2e.Account, Entities: []string{"bench-user"}, Usage: client.Usage{"requests": 1}},
	}
	for _, node := range c.Nodes {
		job.Endpoints = append(job.Endpoints, "http://"+node.HTTP)
	}
	fmt.Println("| client | at once | operation | caller's CPU, µs | against bare | p50, ms | p99, ms | a second |")
	fmt.Println("|---|--:|---|--:|--:|--:|--:|--:|")
	for _, d := range drivers {
		for _, load := range []struct{ workers, times int }{{1, 1_000}, {256, 10_000}, {1_000, 10_000}} {
			job.Workers, job.Times = load.workers, load.times
			printCosts(d.name, job, measureRounds(t, d, job, rounds))
		}
	}
}

// measureRounds does every operation in each round, so that a change of the machine's load meets them all.
func measureRounds(t *testing.T, d driver, job step, rounds int) map[string][]cost {
	costs := map[string][]cost{}
	for range rounds {
		for _, job.Do = range costOperations {
			if job.Do == "redis" && job.Redis == "" {
				continue
			}
			got, err := d.do(job)
			switch {
			case err != nil:
				t.Fatal(err)
			case got.Missing != "":
				t.Logf("%s lacks the package %s", d.name, got.Missing)
			case got.Errors > 0:
				t.Errorf("%s, %d at once: %d of %d times %s has failed: %s", d.name, job.Workers, got.Errors, job.Times, job.Do, got.Error)
			default:
				costs[job.Do] = append(costs[job.Do], got.cost)
			}
		}
	}
	return costs
}

func printCosts(name string, job step, costs map[string][]cost) {
	cpu := func(c cost) float64 { return c.CPUSeconds * 1e6 / float64(job.Times) }
	p50 := func(c cost) float64 { return c.P50MS }
	p99 := func(c cost) float64 { return c.P99MS }
	rate := func(c cost) float64 { return float64(job.Times) / c.Seconds }
	for _, operation := range costOperations {
		all := costs[operation]
		if len(all) == 0 || len(costs["bare"]) == 0 {
			continue
		}
		fmt.Printf("| %s | %d | %s | %.0f | %.1f | %.2f | %.2f | %.0f |\n", name, job.Workers, operation,
			median(all, cpu), median(all, cpu)/median(costs["bare"], cpu), median(all, p50), median(all, p99), median(all, rate))
	}
}

func median(all []cost, figure func(cost) float64) float64 {
	slices.SortFunc(all, func(a, b cost) int { return cmp.Compare(figure(a), figure(b)) })
	return figure(all[len(all)/2])
}

// startRedis returns the address of a server that writes nothing to disk, or "" if none is installed.
func startRedis(t *testing.T) string {
	program, err := exec.LookPath("redis-server")
	if err != nil {
		t.Log("redis-server is not installed")
		return ""
	}
	dir, address := t.TempDir(), e2e.Loopback(e2e.FreePorts(t, 1))
	host, port, _ := net.SplitHostPort(address)
	e2e.LaunchProgram(t, program, filepath.Join(dir, "log"), nil, "--bind", host, "--port", port, "--dir", dir, "--save", "")
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return address
}

// measureGo is the bench script of Go. The nodes are other processes, so this one's CPU time is the caller's.
func measureGo(job step) (result, error) { return measureGoWith(nil, job) }

// measureGoWith is measureGo with an HTTP client; nil: the default.
func measureGoWith(h *http.Client, job step) (result, error) {
	c, err := client.New(client.Options{Endpoints: job.Endpoints, Token: job.Token, HTTPClient: h})
	if err != nil {
		return result{}, err
	}
	defer c.Close()
	bare := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: job.Workers}}
	defer bare.CloseIdleConnections()
	pool := &redis.Pool{MaxIdle: job.Workers, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", job.Redis) }}
	defer pool.Close()

	ctx, request := context.Background(), *job.Request
	operation := map[string]func() error{
		"bare": func() error { return postCheck(bare, job) },
		"check": func() error {
			d, err := c.Check(ctx, request)
			if err == nil && !d.Allowed {
				return &client.DeniedError{Decision: d}
			}
			return err
		},
		"call": func() error {
			r, err := c.Reserve(ctx, request, time.Minute)
			if err != nil {
				return err
			}
			return r.Commit(ctx, request.Usage)
		},
		"ingest": func() error {
			response, err := c.Ingest(ctx, []client.Event{{Account: request.Account, Entities: request.Entities, Usage: request.Usage}})
			if err == nil && response.Accepted+response.Duplicates != 1 {
				return client.ErrRejected
			}
			return err
		},
		"redis": func() error {
			conn := pool.Get()
			defer conn.Close()
			_, err := conn.Do("INCRBY", "bench", 1)
			return err
		},
	}[job.Do]
	measure(operation, max(job.Workers, 50), job.Workers) // to warm up
	return measure(operation, job.Times, job.Workers), nil
}

func postCheck(bare *http.Client, job step) error {
	body, err := json.Marshal(job.Request)
	if err != nil {
		return err
	}
	request, err := http.NewRequest(http.MethodPost, job.Endpoints[0]+"/v1/check", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+job.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := bare.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var d struct{ Allowed bool }
	text, err := io.ReadAll(response.Body)
	if err = errors.Join(err, json.Unmarshal(text, &d)); err == nil && !d.Allowed {
		return fmt.Errorf("the check is not allowed: %s", text)
	}
	return err
}

func measure(operation func() error, times, workers int) (r result) {
	took, errs := make([]time.Duration, times), make([]error, times)
	var next atomic.Int64
	var all sync.WaitGroup
	began, cpuBefore := time.Now(), cpuTime()
	for range workers {
		all.Go(func() {
			for i := next.Add(1) - 1; i < int64(times); i = next.Add(1) - 1 {
				start := time.Now()
				errs[i] = operation()
				took[i] = time.Since(start)
			}
		})
	}
	all.Wait()
	r.Seconds = time.Since(began).Seconds()
	r.CPUSeconds = (cpuTime() - cpuBefore).Seconds()
	slices.Sort(took)
	r.P50MS = took[times/2].Seconds() * 1e3
	r.P99MS = took[times*99/100].Seconds() * 1e3
	for _, err := range errs {
		if err != nil {
			r.Errors++
			r.Error = err.Error()
		}
	}
	return r
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
