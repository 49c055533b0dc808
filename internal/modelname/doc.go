// Package modelname knows how providers name the snapshots of a model. The ledger and reconciliation
// both count a snapshot under the model's name.
package modelname
