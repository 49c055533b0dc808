package node

import (
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/armon/go-metrics"
)

// libraryNames gives the metrics of Raft and gossip the names that Prometheus expects: snake case, and _total
// for counters. go-metrics calls only the methods with labels.
type libraryNames struct {
	metrics.MetricSink
	words sync.Map // a word of a key → its snake case; Raft reports on every commit
}

// SetGaugeWithLabels implements metrics.MetricSink.
func (s *libraryNames) SetGaugeWithLabels(key []string, v float32, labels []metrics.Label) {
	s.MetricSink.SetGaugeWithLabels(s.rename(key), v, s.relabel(labels))
}

// IncrCounterWithLabels implements metrics.MetricSink.
func (s *libraryNames) IncrCounterWithLabels(key []string, v float32, labels []metrics.Label) {
	s.MetricSink.IncrCounterWithLabels(append(s.rename(key), "total"), v, s.relabel(labels))
}

// AddSampleWithLabels implements metrics.MetricSink.
func (s *libraryNames) AddSampleWithLabels(key []string, v float32, labels []metrics.Label) {
	s.MetricSink.AddSampleWithLabels(s.rename(key), v, s.relabel(labels))
}

func (s *libraryNames) rename(key []string) []string {
	key = slices.Clone(key)
	for i, word := range key {
		key[i] = s.snake(word)
	}
	return key
}

func (s *libraryNames) relabel(labels []metrics.Label) []metrics.Label {
	labels = slices.Clone(labels)
	for i := range labels {
		labels[i].Name = s.snake(labels[i].Name)
	}
	return labels
}

func (s *libraryNames) snake(word string) string {
	snake, known := s.words.Load(word)
	if !known {
		snake = snakeCase(word)
		s.words.Store(word, snake)
	}
	return snake.(string)
}

func snakeCase(word string) string {
	var b strings.Builder
	var before rune
	for _, r := range word {
		if unicode.IsUpper(r) && unicode.IsLower(before) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
		before = r
	}
	return b.String()
}
