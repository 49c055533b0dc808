// Package modelname compares the names of models: with patterns, and without the date of a snapshot. It also
// tells the names of MCP tools from them.
package modelname
