package benchcmd

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/bench"
	"github.com/bursar-dev/bursar/bench/sandbox"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// gatewayPair is one program's node with its own gateway, and a standalone gateway of that node.
type gatewayPair struct {
	target     *benchTarget
	nodePID    int
	ownURL     string // of the node's gateway
	standalone *sandbox.Server
}

// startGateways starts a gatewayPair of a bursar program. Both gateways get the flags.
func (s *servers) startGateways(ctx context.Context, program string, flags []string, live *cli.Progress) (*gatewayPair, error) {
	addr, err := sandbox.FreeAddr()
	if err != nil {
		return nil, err
	}
	target, err := s.startNodesOf(ctx, program, 1, 0, live, slices.Concat(flags, []string{"--gateway-addr", addr})...)
	if err != nil {
		return nil, err
	}
	pair := &gatewayPair{target: target, nodePID: (*s)[len(*s)-1].PID(), ownURL: "http://" + addr}
	live.Step("starting a gateway")
	if pair.standalone, err = startBenchGateway(ctx, program, target, flags); err != nil {
		return nil, err
	}
	*s = append(*s, pair.standalone)
	return pair, nil
}

// targets returns the ways to call the pair, without a key.
func (p *gatewayPair) targets(translate bool) []bench.GatewayTarget {
	targets := []bench.GatewayTarget{
		{Name: "node's gateway", URL: p.ownURL, Processes: []int{p.nodePID}},
		{Name: "gateway and node", URL: p.standalone.URL, Processes: []int{p.standalone.PID(), p.nodePID}},
	}
	if !translate {
		return targets
	}
	translated := targets[0]
	translated.Name += ", translated"
	translated.Model = bench.TranslatedModel
	translated.Shapes = instantShapes
	return append(targets, translated)
}

// startBaseline starts the program of --baseline, if there is one, and returns its targets with their key.
func (c *benchGatewayCmd) startBaseline(
	ctx context.Context, started *servers, flags []string, live *cli.Progress,
) ([]bench.GatewayTarget, error) {
	if c.Baseline == "" {
		return nil, nil
	}
	pair, err := started.startGateways(ctx, c.Baseline, flags, live)
	if err != nil {
		return nil, err
	}
	key, err := benchKey(ctx, pair.target, "usd")
	if err != nil {
		return nil, err
	}
	targets := pair.targets(c.Translate)
	for i := range targets {
		targets[i].Name = "baseline: " + targets[i].Name
		targets[i].Key = key
	}
	return targets, nil
}
