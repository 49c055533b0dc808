package password

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trustelem/zxcvbn/frequency"
)

func TestAPasswordMatchesItsHashAlone(t *testing.T) {
	h := New("correct horse battery staple")
	if !h.Matches("correct horse battery staple") || h.Matches("correct horse battery stapl") || h == New("correct horse battery staple") {
		t.Errorf("%s", h)
	}
	if !New("café au lait, s'il vous plaît").Matches("cafe\u0301 au lait, s'il vous plai\u0302t") {
		t.Error("the same letters, written in another way, do not match")
	}
	for _, bad := range []Hash{"", Nobody, "$argon2id$v=19$m=19456,t=2,p=1$$", "$argon2id$v=19$m=4294967295,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAA"} {
		if bad.Matches("") || bad.Matches("x") {
			t.Errorf("%q matches", bad)
		}
	}
}

func FuzzAStoredHashIsReadOrRefused(f *testing.F) {
	f.Add(string(Nobody))
	f.Add("$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$AAAAAAAAAAAAAAAAAAAAAA")
	f.Add("$argon2id$v=19$m=-1,t=0,p=999$$")
	f.Fuzz(func(t *testing.T, text string) {
		p, ok := read(Hash(text))
		if ok && (p.memory > maxMemoryKiB || p.passes > maxPasses || p.threads == 0 || len(p.key) < 16) {
			t.Errorf("%q costs %d KiB, %d passes, %d threads", text, p.memory, p.passes, p.threads)
		}
	})
}

func TestTheCommonestPasswordsAreRefusedAloneAndRepeated(t *testing.T) {
	longEnough := 0
	for _, common := range frequency.FrequencyLists["passwords"] {
		if len(common) >= 8 {
			longEnough++
		}
		for _, password := range []string{common, strings.ToUpper(common), common + common} {
			if (Rule{}).Check(password) == "" {
				t.Errorf("%q is accepted", password)
			}
		}
	}
	if longEnough < 3000 {
		t.Errorf("the list has %d passwords of 8 characters or more; ASVS 6.2.4 wants 3000", longEnough)
	}
}

func TestWhichPasswordsAreGood(t *testing.T) {
	const guessable = "is easy to guess"
	long := ""
	for n := 0; len(long) <= MaxBytes; n++ {
		long += fmt.Sprint("word", n*n)
	}
	r := Rule{Min: 15, Taken: []string{"ada.lovelace@acme.test", "The Analytical Engine"}}
	for _, tt := range []struct{ password, want string }{
		{"fifteen letters", ""},
		{"fourteen chars", "at least 15 characters (it has 14)"},
		{"ÄÖÜäöüßßüöäÜÖÄ!", ""}, // 15 characters in 29 bytes
		{long[:MaxBytes], ""},
		{long[:MaxBytes+1], "has 257 bytes"},
		{strings.Repeat("ü", 129), "has 258 bytes"},
		{"correct horse battery staple", ""},
		{"passwordpassword", guessable},
		{"Password 12345678", guessable},
		{"Password1234567!", guessable},
		{"123456789012345", guessable},
		{"0987654321098765", guessable},
		{"qwertyuiopasdfgh", guessable},
		{"1qaz2wsx3edc4rfv", guessable},
		{"abcdefghijklmnop", guessable},
		{strings.Repeat(" ", 15), guessable},
		{"ÄÖÜäöüßÄÖÜäöüß!", guessable},
		{"bursarbursarbursar", guessable},
		{"ada.lovelace12345", guessable},
		{"TheAnalyticalEngine1", guessable},
		{"Ada.Lovelace@acme.test", "is your email"},
		{" the analytical engine ", "is your email address, your name or an account's name"},
		{"fifteen\xff letters", "UTF-8"},
	} {
		if got := r.Check(tt.password); !strings.HasPrefix(got, tt.want) && !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%q: %q, want %q", tt.password, got, tt.want)
		}
	}
}

func TestOneHashAtATimeAndARestAfterEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := NewQueue(nil), time.Now()
		var running, most, busy atomic.Int32
		var all sync.WaitGroup
		for range 2 * maxWaiting {
			all.Go(func() {
				err := q.Do(context.Background(), func() bool {
					most.Store(max(most.Load(), running.Add(1)))
					time.Sleep(10 * time.Millisecond)
					running.Add(-1)
					return true
				})
				if errors.Is(err, ErrBusy) {
					busy.Add(1)
				}
			})
		}
		all.Wait()
		if most.Load() != 1 || busy.Load() != maxWaiting {
			t.Errorf("%d at once, %d sent away", most.Load(), busy.Load())
		}
		if took, want := time.Since(began), (maxWaiting-1)*(1+restShare)*10*time.Millisecond; took < want {
			t.Errorf("%d hashes took %v, want at least %v with their rests", maxWaiting, took, want)
		}
		time.Sleep(time.Minute) // the last rest ends
	})
}

func TestHashingGivesWayToChecks(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name                string
		processors          int
		checks              float64 // a second
		lasting, hash, next time.Duration
	}{
		{"a quiet node", 2, 1_500, time.Hour, 20 * ms, 80 * ms},
		{"a busy node", 2, 3_000, time.Hour, 20 * ms, time.Second},
		{"a node that calms down", 2, 3_000, 200 * ms, 20 * ms, 260 * ms},
		{"a slow node", 2, 3_000, time.Hour, 200 * ms, maxRest},
		{"a large node", 32, 100_000, time.Hour, 20 * ms, 80 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			q := NewQueue(func() uint64 { return uint64(min(time.Since(began), c.lasting).Seconds() * c.checks) })
			q.processors = c.processors
			err := errors.Join(
				q.Do(t.Context(), func() bool { time.Sleep(c.hash); return true }),
				q.Do(t.Context(), func() bool { return false }),
			)
			if next := time.Since(began); err != nil || next != c.next {
				t.Errorf("%s: the next turn comes after %v, want %v: %v", c.name, next, c.next, err)
			}
		})
	}
}
