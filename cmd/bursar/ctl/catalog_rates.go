package ctl

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
)

// rateFlags derive a capability from cost.
type rateFlags struct {
	PerUSD     string   `name:"per-usd" placeholder:"RATE" xor:"derived" help:"Derive it from cost at this many units per dollar, rounded up."`
	ModelRate  []string `sep:"none" placeholder:"MODELS=RATE" help:"Another rate for some models, such as 'claude-opus-*=150'. Repeatable; the first match counts."`
	NotDerived bool     `xor:"derived" help:"Stop deriving it from cost."`
}

func (f *rateFlags) fromCost() (*client.FromCost, error) {
	if f.PerUSD == "" && len(f.ModelRate) > 0 {
		return nil, UsageError{errors.New("--model-rate needs --per-usd, the rate of all other models")}
	}
	if f.PerUSD == "" && !f.NotDerived {
		return nil, nil
	}
	from := &client.FromCost{Rate: f.PerUSD}
	for _, text := range f.ModelRate {
		models, rate, ok := strings.Cut(text, "=")
		if !ok {
			return nil, UsageError{fmt.Errorf("--model-rate is %q; write models and their rate, such as 'claude-opus-*=150'", text)}
		}
		from.Exceptions = append(from.Exceptions, client.RateException{Models: strings.Split(models, ","), Rate: rate})
	}
	return from, nil
}

func ratesText(from *client.FromCost) string {
	if from == nil {
		return ""
	}
	text := from.Rate
	for _, x := range from.Exceptions {
		text += " " + strings.Join(x.Models, ",") + "=" + x.Rate
	}
	return text
}

// fromCostSpec is client.FromCost in a file, where a rate may be a bare number.
type fromCostSpec struct {
	Rate       json.Number `yaml:"rate" json:"rate"`
	Exceptions []struct {
		Models []string    `yaml:"models" json:"models"`
		Rate   json.Number `yaml:"rate" json:"rate"`
	} `yaml:"exceptions" json:"exceptions"`
}

func (s *fromCostSpec) wire() *client.FromCost {
	if s == nil {
		return nil
	}
	from := &client.FromCost{Rate: s.Rate.String()}
	for _, x := range s.Exceptions {
		from.Exceptions = append(from.Exceptions, client.RateException{Models: x.Models, Rate: x.Rate.String()})
	}
	return from
}
