// Package setting collects what is wrong with a provider or a log export, for the gateway, the Go client and the control plane.
package setting
