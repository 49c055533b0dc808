package cmdline

import (
	"fmt"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/backup"
)

// ArchiveFlags say where the ledger's archive is.
type ArchiveFlags struct {
	Archive string `help:"Where to archive the ledger's files: s3://BUCKET/PREFIX or file:///DIR. Give all nodes of a cluster the same location, and do not share it with another cluster. Default: each node's disk." placeholder:"URL"`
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
