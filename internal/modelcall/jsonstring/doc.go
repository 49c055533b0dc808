// Package jsonstring finds the end of a JSON string, for the packages that read JSON in place. It validates nothing.
package jsonstring
