// Package header checks the headers that users have Bursar add to its requests to providers, sinks and services.
package header
