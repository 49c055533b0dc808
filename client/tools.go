package client

import (
	"slices"

	"github.com/bursar-dev/bursar/client/provider"
)

// runsBegun returns how many runs of o a stream has shown.
func runsBegun(a *provider.Answer, o provider.OtherModel) (runs int64) {
	for _, p := range a.Extra {
		switch {
		case p.Asked != o.Model:
		case o.Images:
			runs += max(1, p.Usage.Output/o.ImageUsage().Output)
		default:
			runs++
		}
	}
	return runs
}

// coverTools holds each further run of an advisor or an image tool as it begins. It returns why the call
// must end, as makeRoom does.
func (g *Governed) coverTools(a *provider.Answer) error {
	if len(a.Extra) == 0 || !g.meter.Budgeted {
		return nil
	}
	for _, o := range g.request.Others {
		for o.Extra && runsBegun(a, o) > g.meter.FirstRuns(o)+g.runs[o.Model] {
			if err := g.holdRun(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// holdRun has the reservation's part for o grow by one run.
func (g *Governed) holdRun(o provider.OtherModel) error {
	run, parts := g.other(o), cloneParts(g.parts)
	run.Usage = g.meter.Runs(o, 1, &g.meter.Reserved)
	if i := slices.IndexFunc(parts, func(p Part) bool { return p.Model == run.Model }); i < 0 {
		parts = append(parts, run)
	} else {
		for name, amount := range run.Usage {
			parts[i].Usage[name] += amount
		}
	}
	if _, err := g.grower(nil, parts)(); err != nil {
		return err
	}
	if g.parts = parts; g.runs == nil {
		g.runs = map[string]int64{}
	}
	g.runs[o.Model]++
	g.journalAnew()
	return nil
}
