package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// A Source offers copies of a file from elsewhere. It calls receive with each until that returns nil, and
// returns an error if none was sound.
type Source func(ctx context.Context, f *File, receive func(io.Reader) error) error

// ErrLost is wrapped by the error of a file of which every source is known to have no sound copy. It is not if a source
// has failed to answer: that is an outage.
var ErrLost = errors.New("no other copy is sound")

// ErrArchiveAbsent is wrapped beside ErrLost if what was searched as the archive is not known to be the cluster's.
var ErrArchiveAbsent = errors.New("the archive is not mounted, was emptied, or is another cluster's")

// IsAbsent reports whether an error of reading a copy proves that there is no sound one.
func IsAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrLost)
}

// FirstOf returns a Source that tries sources in turn.
func FirstOf(sources ...Source) Source {
	return func(ctx context.Context, f *File, receive func(io.Reader) error) error {
		verdict, failures := ErrLost, ""
		for _, source := range sources {
			err := source(ctx, f, receive)
			if err == nil {
				return nil
			}
			if failures += "; " + err.Error(); !IsAbsent(err) {
				verdict = errors.New("no other copy can be read")
			}
		}
		return fmt.Errorf("%w%s", verdict, failures)
	}
}

// Offer is a Source of this directory's own copies.
func (d *Dir) Offer(_ context.Context, f *File, receive func(io.Reader) error) error {
	return receive(io.NewSectionReader(fileAt{d.fs, d.path(f)}, 0, f.Bytes))
}
