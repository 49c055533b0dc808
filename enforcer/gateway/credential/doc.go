// Package credential signs requests in to a cloud. A provider's credential is either a key, which needs
// nothing from here, or a JSON object whose type names one of the sources in this package.
//
// # What it holds to
//
//   - A credential never names a file, a program or a metadata address. The machine's own identity is
//     found through the process's environment alone.
//   - An account's credential cannot use that identity, and asks only the cloud's own service for tokens.
//   - No error has a secret, or the body of a token service's response.
//
// # Files
//
// credential.go (the table of types) · token.go (when a token is fetched) · exchange.go (requests to token
// services) · aws.go · aws_role.go (STS) · entra.go · google.go · instance.go (the metadata services of VMs).
// A further source is one function and one row of the table.
package credential
