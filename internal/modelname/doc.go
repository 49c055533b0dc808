// Package modelname compares the names of models: with patterns, and without the date of a snapshot.
package modelname
