package meter

import (
	"math/rand/v2"
	"testing"
)

// endedEarly plays streams of equal length on a budget of tokens that has only their smallest steps to spare. Each
// makes its tokens in ticks, and within a tick they ask in any order. It returns how many could not grow in time.
func endedEarly(random *rand.Rand, streams int, length int64, sameSpeed bool) (ended int) {
	const spare = 200 // tokens for each stream
	type stream struct {
		Amount
		steps       growthSteps
		made, speed int64
	}
	left, running := int64(streams)*(length+spare), make([]*stream, streams)
	for i := range running {
		left -= firstOutput
		running[i] = &stream{output: firstOutput, steps: growthStepsFrom(Usage{"tokens": left}), speed: 30}
		if !sameSpeed {
			running[i].speed = 20 + random.Int64N(11)
		}
	}
	for made := true; made; {
		made = false
		for _, i := range random.Perm(streams) {
			s := running[i]
			if s.made >= length {
				continue
			}
			made, s.made = true, min(length, s.made+s.speed)
			for add, inTime := s.next(s.made, 0, s.steps.size); add > 0; add, inTime = s.next(s.made, 0, s.steps.size) {
				if add <= left {
					left, s.output = left-add, s.output+add
					s.steps.granted(add, Usage{"tokens": left})
				} else if s.steps.size > 0 {
					s.steps.refused()
				} else {
					if !inTime {
						ended, s.made = ended+1, length
					}
					break
				}
			}
			if s.made == length { // it is settled
				left += s.output - length
			}
		}
	}
	return ended
}

func TestNoOrderOfGrowthsEndsAStreamThatItsBudgetCovers(t *testing.T) {
	const runs = 200
	for _, streams := range []int{2, 10, 30} {
		failed := 0
		for seed := range uint64(runs) {
			random := rand.New(rand.NewPCG(seed, 0))
			if endedEarly(random, streams, 2000+random.Int64N(10_000), seed%2 == 0) > 0 {
				failed++
			}
		}
		if failed > 0 {
			t.Errorf("of %d streams, some end early in %d of %d runs", streams, failed, runs)
		}
	}
}
