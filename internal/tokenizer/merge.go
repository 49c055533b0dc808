package tokenizer

import "container/heap"

// merged returns how many tokens a piece is. Its parts are at first its bytes. Again and again the two
// neighbours are joined that make the token of the lowest rank, of equal ones the leftmost.
func (v *Vocabulary) merged(piece string) int {
	if _, ok := v.ranks[piece]; ok {
		return 1
	}
	// The part that starts at i ends at next[i], and follows the one at prev[i]. Where no part starts, and at
	// the piece's end, next is 0.
	next, prev := make([]int, len(piece)+1), make([]int, len(piece)+1)
	for i := range len(piece) {
		next[i], prev[i+1] = i+1, i
	}
	var queue pairs
	offer := func(start int) {
		if end := next[next[start]]; end != 0 {
			if rank, ok := v.ranks[piece[start:end]]; ok {
				heap.Push(&queue, pair{rank, start, end})
			}
		}
	}
	for i := range len(piece) {
		offer(i)
	}
	parts := len(piece)
	for len(queue) > 0 {
		p := heap.Pop(&queue).(pair)
		second := next[p.start]
		if second == 0 || next[second] != p.end {
			continue // one of the two has been joined with its other neighbour
		}
		next[p.start], next[second], prev[p.end] = p.end, 0, p.start
		parts--
		offer(p.start)
		if p.start > 0 {
			offer(prev[p.start])
		}
	}
	return parts
}

// pair is two neighbouring parts that together are a token.
type pair struct{ rank, start, end int }

// pairs is a heap with the pair on top that is joined first.
type pairs []pair

func (h pairs) Len() int      { return len(h) }
func (h pairs) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h pairs) Less(i, j int) bool {
	return h[i].rank < h[j].rank || h[i].rank == h[j].rank && h[i].start < h[j].start
}
func (h *pairs) Push(p any) { *h = append(*h, p.(pair)) }
func (h *pairs) Pop() any {
	p := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return p
}
