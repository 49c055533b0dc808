package bench

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"
)

// profile writes each node's CPU profile of one more round. That round is in no figure, because profiling takes CPU time.
func (c *CallCost) profile(ctx context.Context, s *CostedSystem) error {
	cluster, isBursar := s.Server.(*CallCluster)
	if c.Profiles == "" || !isBursar {
		return nil
	}
	if err := os.MkdirAll(c.Profiles, 0o700); err != nil {
		return err
	}
	name := c.Workload.Name
	if c.Rate > 0 {
		name = fmt.Sprint(name, "-", c.Rate)
	}
	name += "-" + strings.ToLower(strings.ReplaceAll(s.Name, " ", "-"))
	c.Say("%s: profiling %s", c.Workload.Name, s.Name)
	var round errgroup.Group
	for i, url := range cluster.nodes.Profilers {
		file := filepath.Join(c.Profiles, fmt.Sprintf("%s-node%d.pprof", name, i+1))
		round.Go(func() error { return saveProfile(url, c.Each, file) })
	}
	round.Go(func() error { return c.load(ctx, s, c.Each, newCallTimings()) })
	if err := round.Wait(); err != nil {
		return err
	}
	return c.awaitSealing(ctx, s) // or sealing would run into the next system's profile
}

// saveProfile writes a process's CPU profile of the coming whole seconds to a file.
func saveProfile(baseURL string, last time.Duration, file string) error {
	url := fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", baseURL, int(last.Seconds()))
	status, profile, err := fasthttp.GetTimeout(nil, url, last+costedTimeout)
	if err != nil {
		return fmt.Errorf("%s: %w", url, err)
	}
	if status != http.StatusOK {
		return fmt.Errorf("%s: status %d: %s", url, status, profile)
	}
	return os.WriteFile(file, profile, 0o600)
}
