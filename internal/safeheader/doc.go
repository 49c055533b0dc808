// Package safeheader has the headers that keep a browser from running, framing or storing a response. Each listener sets them
// once, before any handler. A handler that serves a page or a static file replaces the one that it needs to.
package safeheader
