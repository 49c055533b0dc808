// Command pricecatalog makes the built-in price catalog from the price map in LiteLLM's Python
// package:
//
//	pip download --no-deps litellm==VERSION
//	go run ./cmd/pricecatalog litellm-VERSION-*.whl fsm/price/catalog/catalog.txt
//
// It takes names and prices only, and adds the fees of a few tools. A rule that changes a listed model belongs in
// fsm/price/vendor_rules.go, where it also covers refreshed prices. The serial rises by one if the result differs from
// the file that is there. Afterwards the tests of fsm/price/catalog name every new key about money,
// and cross every model with its vendor's rules.
//
// announced.txt has the dated changes that the map lacks, and compare.py finds them in a second public list.
package main
