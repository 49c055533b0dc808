package recovery

import "io/fs"

// ownerOf is never reached: Windows has no root, and its files inherit their directory's permissions.
func ownerOf(fs.FileInfo) (uid, gid int) { return 0, 0 }
