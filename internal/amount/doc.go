// Package amount writes an amount of a capability exactly. An amount is an integer of the capability's smallest unit.
package amount
