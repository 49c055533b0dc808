// Quickstart signs a customer up with `bursar dev`, and spends its credits until a call is refused.
package main
