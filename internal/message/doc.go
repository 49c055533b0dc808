// Package message writes what Bursar tells people.
//
// A message is whole sentences, written once at its source: what is wrong, and then what to do. It uses the console's
// words, and nobody prefixes or rewrites it. The objects, amounts and times in it are typed arguments:
//
//	message.New("%s is the only owner. Make somebody else an owner first.", message.Member(id))
//
// The source knows neither the reader nor the names, so a Text has ids and UTC. Render writes it for one reader.
package message
