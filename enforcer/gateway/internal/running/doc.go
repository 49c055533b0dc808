// Package running counts a gateway's calls, so that it can wait for those under way while it takes new ones.
package running
