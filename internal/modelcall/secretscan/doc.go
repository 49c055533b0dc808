// Package secretscan finds Bursar's own keys and tokens in text, so that none reaches a provider or a log export.
package secretscan
