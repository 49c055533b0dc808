package gateway

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/modelcall/header"
	"github.com/bursar-dev/bursar/internal/preset"
)

const (
	fileLook     = 2 * time.Second // between two looks at whether a file has changed
	maxFile      = 1 << 20         // bytes
	maxProviders = 1_000
)

// File is a YAML file of providers, in force as soon as it is changed:
//
//	providers:
//	  - id: openai
//	    kind: openai
//	    base_url: https://api.openai.com/v1
//	    credential: $OPENAI_API_KEY
//	    models: [gpt-*, o*]
//	    aliases: {fast: gpt-4o-mini}
//
//	sinks:
//	  - {id: traces, type: otlp, url: "https://otel.example.com/v1/traces"}
//
// A credential, and a header of a provider or a sink, that begins with $ is read from the environment.
type File struct {
	path string
	log  *slog.Logger
	now  atomic.Pointer[content]
	stop chan struct{}
}

// OpenFile reads the file and keeps an eye on it. A change that is wrong is logged, and what was there stays in force.
func OpenFile(path string, log *slog.Logger) (*File, error) {
	f := &File{path: path, log: log, stop: make(chan struct{})}
	seen, err := f.load()
	if err != nil {
		return nil, err
	}
	go f.watch(seen)
	return f, nil
}

// Providers implements Providers.
func (f *File) Providers(string) []Provider { return f.now.Load().Providers }

// Sinks implements Sinks.
func (f *File) Sinks(string) []export.Sink { return f.now.Load().sinks }

// Close ends the watching.
func (f *File) Close() { close(f.stop) }

func (f *File) watch(seen []byte) {
	ticker := time.NewTicker(fileLook)
	defer ticker.Stop()
	for {
		select {
		case <-f.stop:
			return
		case <-ticker.C:
		}
		text, err := f.read()
		if refused := new(input.Error); errors.As(err, &refused) {
			text, err = []byte(err.Error()), nil // so that it is logged, and only once
		}
		if err != nil || bytes.Equal(text, seen) {
			continue // it is being replaced, or has not changed
		}
		seen = text
		if _, err := f.load(); err != nil {
			f.log.Error("the providers file cannot be loaded, so the previous providers stay in use", "error", err)
			continue
		}
		f.log.Info("the providers have changed", "providers", len(f.Providers("")))
	}
}

func (f *File) read() ([]byte, error) {
	text, err := input.ReadFile(f.path, maxFile)
	if refused := new(input.Error); errors.As(err, &refused) {
		err = fmt.Errorf("%s: %w", f.path, err)
	}
	return text, err
}

func (f *File) load() ([]byte, error) {
	text, err := f.read()
	if err != nil {
		return nil, err
	}
	all, err := parseFile(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	f.now.Store(all)
	return text, nil
}

// content is what a file says.
type content struct {
	Providers Fixed      `yaml:"providers"`
	Sinks     []fileSink `yaml:"sinks"`

	sinks []export.Sink
}

// fileSink is a sink as a file writes it. Its settings mean what those of client.Sink do.
type fileSink struct {
	ID      string            `yaml:"id"`
	Account string            `yaml:"account"`
	Type    string            `yaml:"type"`
	URL     string            `yaml:"url"`
	Headers map[string]string `yaml:"headers"`
	Entity  string            `yaml:"entity"`
	Sample  *float64          `yaml:"sample"`  // 0: no call; nil: all
	Privacy *bool             `yaml:"privacy"` // false: prompts and answers go along; nil: true

	Encoding string `yaml:"encoding"`
}

// fromEnvironment replaces $NAME by what the environment has.
func fromEnvironment(s *string) (err error) {
	*s, err = input.FromEnvironment(*s)
	return err
}

// HeadersFromEnvironment checks headers, and replaces each value of $NAME in place.
func HeadersFromEnvironment(headers map[string]string) (err error) {
	if err := header.Check(headers); err != nil { // first, because the next error has a header's name
		return err
	}
	for name, value := range headers {
		if headers[name], err = input.FromEnvironment(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// validate replaces the variables in the headers of a provider or a sink, and then checks the whole of it.
func validate(whose string, headers map[string]string, check func() error) error {
	if err := HeadersFromEnvironment(headers); err != nil {
		return fmt.Errorf("%s: headers: %w", whose, err)
	}
	return check()
}

func parseFile(text []byte) (*content, error) {
	c := new(content)
	if err := input.YAML(text, c); err != nil {
		return nil, err
	}
	all := c.Providers
	if len(all) == 0 || len(all) > maxProviders {
		return nil, fmt.Errorf("providers: list 1 to %d providers", maxProviders)
	}
	var errs []error
	seen := map[string]bool{}
	for i := range all {
		p := &all[i]
		if err := fromEnvironment(&p.Credential); err != nil {
			errs = append(errs, fmt.Errorf("provider %s: credential: %w", p.ID, err))
		}
		// Validate names an unknown preset.
		_ = preset.Fill(preset.Settings{
			Preset: &p.Preset, Kind: &p.Kind, BaseURL: &p.BaseURL, PricePrefix: &p.PricePrefix, OnHangup: &p.OnHangup,
			APIs: &p.APIs, StandInPrices: &p.StandInPrices,
		})
		if p.OwnPrices == nil && p.identity().IsSelfHosted() {
			p.OwnPrices = new(true)
		}
		errs = append(errs, validate("provider "+p.ID, p.Headers, p.Validate))
		if seen[p.ID] {
			errs = append(errs, fmt.Errorf("provider %s is listed twice", p.ID))
		}
		seen[p.ID] = true
	}
	for _, x := range c.Sinks {
		s := export.Sink{ID: x.ID, Account: x.Account, Type: x.Type, URL: x.URL, Headers: x.Headers, Entity: x.Entity}
		s.Encoding = x.Encoding
		s.Content = x.Privacy != nil && !*x.Privacy
		s.Sample = *cmp.Or(x.Sample, new(1.0))
		errs = append(errs, validate("sink "+s.ID, s.Headers, s.Validate))
		if s.Sample > 0 { // a Sink takes 0 for all
			c.sinks = append(c.sinks, s)
		}
	}
	return c, errors.Join(errs...)
}
