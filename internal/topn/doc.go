// Package topn keeps the first items of an order, out of any number that it is offered.
package topn
