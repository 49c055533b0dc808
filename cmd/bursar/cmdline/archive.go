package cmdline

import (
	"fmt"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/backup"
)

// ArchiveFlags say where the ledger's archive is.
type ArchiveFlags struct {
	Archive string `help:"Store the ledger's segment files at s3://BUCKET/PREFIX or file:///DIR. Use the same location on all nodes, and a separate one for each cluster. Default: each node's disk." placeholder:"URL"`
	backup.S3Options
}

// OpenArchive returns nil if there is none. It sends no request.
func (f *ArchiveFlags) OpenArchive() (cluster.Archive, error) {
	if f.Archive == "" {
		return nil, nil
	}
	store, err := backup.OpenURL(f.Archive, f.S3Options)
	if err != nil {
		return nil, fmt.Errorf("--archive: %w", err)
	}
	return store, nil
}
