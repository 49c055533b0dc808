package journal

import "github.com/bursar-dev/bursar/client"

// The hazard: lines are not synced. After a power loss, the file may say that a call is unsent and lack the line that it
// went out. To record it as free would lose a call that the provider bills.
//
// So an unsent call names the run of the kernel, and is recorded as free only in that run. Otherwise its reservation
// expires, and is charged.

// metadataUnsent has that run in the event of an unsent call. The header Bursar-Metadata cannot have a name with "=".
const metadataUnsent = "bursar.unsent=boot"

// Unsent has e, which has no amounts, recorded if this process ends before Begin or Drop.
func (j *Journal) Unsent(e client.Event) {
	e.Metadata = map[string]string{metadataUnsent: j.boot}
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.write(line{Begin: &e}) // after a failure no call goes out, and the file is written anew
	j.keep(e)
}

// Reserved gives an unsent call its reservation, so that the next process frees that at once. Most calls go out before
// the file gets this.
func (j *Journal) Reserved(id, reservation string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.calls[id]; e != nil && !e.Settled {
		e.Event.Reservation = reservation
		e.changed = true
	}
}

// judgeUnsent settles or forgets the unsent calls of the process before.
func (j *Journal) judgeUnsent() {
	for id, e := range j.calls {
		boot, isUnsent := e.Event.Metadata[metadataUnsent]
		isWhole := boot != "" && boot == j.boot
		switch {
		case !isUnsent:
		case isWhole:
			e.Event.Metadata = nil
			e.Settled = true
		default:
			delete(j.calls, id)
		}
	}
}
