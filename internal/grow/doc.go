// Package grow appends to long, short-lived slices.
package grow
