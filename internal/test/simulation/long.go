package simulation

import "time"

// A few seeds last ten minutes, with reservations of several minutes, so that what nodes do only after
// minutes happens too. Callers, administrators and faults are slower in them, which keeps them cheap.

const (
	longRun = 10 * time.Minute
	// longPerMille is their share. One costs as much as about twenty others.
	longPerMille = 5
	// longSlower is how many times as long administrators wait between their acts.
	longSlower = 30
	// shortTTL bounds the reservations of other seeds.
	shortTTL = 4 * time.Second
)

func (c *Scenario) long(d *dice) {
	if d.upTo(999) >= longPerMille || c.Crowd {
		return
	}
	c.Duration, c.Clients, c.Pace, c.FaultEvery = longRun, 8, 6*time.Second, 40*time.Second
	c.RedLimit, c.AliceLimit = 10*c.RedLimit, 10*c.AliceLimit // they never reset
}

// slowly stretches an administrator's pause to the scenario.
func (c *Scenario) slowly(pause time.Duration) time.Duration {
	if c.Duration == longRun {
		return longSlower * pause
	}
	return pause
}

// ttl returns the life of a caller's next reservation. A long one ends with the chaos at the latest.
func (c *client) ttl() time.Duration {
	ttl := c.d.wait(2*time.Second, shortTTL)
	if c.w.c.Duration != longRun || !c.d.chance(12) {
		return ttl
	}
	return max(ttl, min(c.d.wait(20*time.Second, 8*time.Minute), time.Until(c.w.began.Add(longRun))))
}

// outlastReservations waits until every reservation that has been made is over.
func (w *World) outlastReservations() {
	if w.c.Duration == longRun {
		<-w.stop
	}
	time.Sleep(longestReservation)
}
