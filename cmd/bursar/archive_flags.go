package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cmd/bursar/archive"
)

// minSealAfter is short enough for tests. Each interval makes a file for each active account.
const minSealAfter = 2 * time.Second

// archiveFlags say where the ledger's archive is.
type archiveFlags struct {
	Archive string `help:"Keep sealed ledger lines at s3://BUCKET/PREFIX or file:///DIR. The same on all nodes, and a separate one for each cluster. Default: on each node's disk." placeholder:"URL"`
	archive.S3Options
}

// openArchive returns nil if there is none. It sends no request.
func (f *archiveFlags) openArchive() (cluster.Archive, error) {
	if f.Archive == "" {
		return nil, nil
	}
	store, err := archive.OpenURL(f.Archive, f.S3Options)
	if err != nil {
		return nil, fmt.Errorf("--archive: %w", err)
	}
	return store, nil
}

// sealingFlags say when ledger lines leave the replicated state.
type sealingFlags struct {
	SealAfter time.Duration `help:"Move an account's ledger lines into a segment file once the oldest has this age. The same on all nodes." default:"1h"`
	archiveFlags
	ArchiveCacheMB int64 `name:"archive-cache-mb" help:"Disk for this node's copies of archived segments, in MiB." default:"4096"`
}

func (f *sealingFlags) sealing() (cluster.Sealing, error) {
	store, err := f.openArchive()
	if f.SealAfter < minSealAfter {
		err = errors.Join(err, fmt.Errorf("--seal-after %v: give at least %v", f.SealAfter, minSealAfter))
	}
	if f.ArchiveCacheMB < 1 || f.ArchiveCacheMB > 1<<40 {
		err = errors.Join(err, fmt.Errorf("--archive-cache-mb %d: give a number of MiB, at least 1", f.ArchiveCacheMB))
	}
	return cluster.Sealing{After: f.SealAfter, Archive: store, CacheBytes: f.ArchiveCacheMB << 20}, err
}

func (f *sealingFlags) validateSealing() error {
	_, err := f.sealing()
	return err
}
