// Package testclock is for tests that run by the real clock and count in days, months or years.
package testclock
