package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"
)

// askSourceEvery is how often a token source is asked while its token is refused.
const askSourceEvery = time.Second

func checkToken(token string) error {
	if token == "" || strings.ContainsAny(token, " \r\n") {
		return errors.New("the token is empty or contains spaces")
	}
	return nil
}

// refusesToken reports whether a request has failed for its token, which only the program's owner can mend.
func refusesToken(err error) bool {
	return errors.Is(err, ErrUnauthorized) || errors.Is(err, ErrForbidden)
}

// tokenSource keeps the latest token of Options.TokenSource.
type tokenSource struct {
	ask func() (string, error)

	mu      sync.Mutex
	token   string        // empty until the source has given one
	err     error         // of the latest question
	asking  chan struct{} // closed when the source has answered; nil: it is not being asked
	nextAsk time.Time
}

// doWithSource is tryEndpoints with the source's token. It repeats r once if a 401 is followed by a new token.
func (c *caller) doWithSource(ctx context.Context, deadline time.Time, r *request) error {
	defer func() { r.token = "" }()
	var refusal error
	for range 2 {
		token, err := c.source.after(ctx, deadline, r.token)
		if err != nil {
			return err
		}
		if token == r.token {
			break
		}
		r.token = token
		if r.decides { // the time that the source has taken is not the cluster's absence
			deadline = time.Now().Add(r.timeout)
		}
		refusal = c.tryEndpoints(ctx, deadline, r)
		if !errors.Is(refusal, ErrUnauthorized) {
			break
		}
	}
	return refusal
}

// after returns the token to use after one was refused. That is the same token if the source has no other yet.
// Its errors match ErrUnauthorized and not their causes, so that none of them fails open or rejects an event.
func (s *tokenSource) after(ctx context.Context, deadline time.Time, refused string) (string, error) {
	if answered := s.askIfStill(refused); answered != nil {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		select {
		case <-answered:
		case <-ctx.Done():
			return "", fmt.Errorf("%w: the token source has not answered: %w", ErrUnauthorized, ctx.Err())
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == refused && s.err != nil {
		return "", fmt.Errorf("%w: the token source has failed: %v", ErrUnauthorized, s.err)
	}
	return s.token, nil
}

// latest returns the present token, and does not ask the source.
func (s *tokenSource) latest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.token
}

// askIfStill has the source asked if the token is still the refused one. It returns what to wait for, or nil.
func (s *tokenSource) askIfStill(refused string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token != refused {
		return nil
	}
	if s.asking == nil && !time.Now().Before(s.nextAsk) {
		s.asking = make(chan struct{})
		go s.renew() // so that a slow source holds nobody beyond their deadline
	}
	return s.asking
}

func (s *tokenSource) renew() {
	token, err := s.ask()
	token = strings.TrimSpace(token) // a file ends with a newline
	if err == nil {
		err = checkToken(token)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	isFirstToken := s.token == "" && err == nil
	if !isFirstToken {
		s.nextAsk = time.Now().Add(askSourceEvery)
	}
	if err == nil {
		s.token = token
	}
	s.err = err
	close(s.asking)
	s.asking = nil
}
