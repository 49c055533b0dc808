package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// A Source offers copies of a file from elsewhere. It calls receive with each until that returns nil, and
// returns an error if none was sound.
type Source func(ctx context.Context, f *File, receive func(io.Reader) error) error

// FirstOf returns a Source that tries sources in turn.
func FirstOf(sources ...Source) Source {
	return func(ctx context.Context, f *File, receive func(io.Reader) error) error {
		failures := errors.New("no other copy is sound")
		for _, source := range sources {
			err := source(ctx, f, receive)
			if err == nil {
				return nil
			}
			failures = fmt.Errorf("%w; %v", failures, err)
		}
		return failures
	}
}

// Offer is a Source of this directory's own copies.
func (d *Dir) Offer(_ context.Context, f *File, receive func(io.Reader) error) error {
	return receive(io.NewSectionReader(fileAt{d.fs, d.path(f)}, 0, f.Bytes))
}
