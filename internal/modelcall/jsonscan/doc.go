// Package jsonscan walks over JSON without copying it, and takes any bytes without a panic (scan.go).
package jsonscan
