// Package origin says how the links begin that a server gives to its own caller.
package origin
