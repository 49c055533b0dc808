package fair

import "sync"

// shareOfFree is how many times the free amount one account may hold.
const shareOfFree = 3

// Quota divides an amount among accounts by dynamic thresholds (Choudhury and Hahne, 1998): an account may hold
// three times what is left free. Of 512, one busy account gets 384, and two get at most 384 and 96. So a quiet
// account finds room, and nobody has to know how many accounts there are.
//
// The zero value is ready, and safe for concurrent use.
type Quota struct {
	mu   sync.Mutex
	used int64
	held map[string]int64 // by account; without zeros
}

// Take adds n to what the account holds of total, and reports whether its share allows that.
func (q *Quota) Take(account string, n, total int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n == 0 {
		return true
	}
	if q.held[account]+n > shareOfFree*(total-q.used-n) {
		return false
	}
	if q.held == nil {
		q.held = map[string]int64{}
	}
	q.used += n
	q.held[account] += n
	return true
}

// LargestShare returns what one account can take of total while no other holds any.
func LargestShare(total int64) int64 { return total * shareOfFree / (shareOfFree + 1) }

// Give returns an amount that the account has taken.
func (q *Quota) Give(account string, n int64) {
	if n == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.used -= n
	if q.held[account] -= n; q.held[account] == 0 {
		delete(q.held, account)
	}
}

// Used returns what all accounts hold together.
func (q *Quota) Used() int64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.used
}
