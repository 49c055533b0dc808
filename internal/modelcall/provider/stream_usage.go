package provider

// The hazard: servers report usage before the output, with each piece or between pieces, and some mark each piece as the
// last. If that counted as final, the reservation would stop growing, and the rest of a stream that is cut off be free.
//
// Invariant: usage is final only if no output follows it, and either all choices had finished or the stream ends in order.

// completion follows how many choices of a stream have finished.
type completion struct {
	finished     int64
	resumed      bool  // output has come after all had, so only the end of the stream is believed
	closingUsage bool  // the latest chunk of a chat had only usage, which is the last event of some servers
	interimAt    int64 // the output that had come at the latest usage
}

// noteChoice takes in one choice of an event. made is the output before it.
func (s *Stream) noteChoice(made int64, finished bool) {
	if s.made > made && s.finished >= s.request.Choices {
		s.finished, s.resumed = s.request.Choices-1, true
	}
	if finished {
		s.finished++
	}
	s.Finished = s.finished >= s.request.Choices && !s.resumed
}

// noteUsage takes in usage that has just been read. last: the provider makes no more.
func (s *Stream) noteUsage(valid, last bool) {
	s.Told, s.Final = valid, valid && last
	s.Interim, s.interimAt = valid && !last, s.made
	s.Progress = s.report.n[slotOutput]
	s.Current = valid && s.Progress > s.made/2 && s.request.Choices == 1 // it may count this event or this choice alone
}

// endInOrder makes interim usage final, if it has all output. Without any, it may be from before hidden reasoning.
func (s *Stream) endInOrder() {
	if s.Interim && s.interimAt == s.made && s.report.n[slotOutput] > 0 {
		s.noteUsage(true, true)
		s.compose(s.request)
	}
}

// HasFinalUsage reports whether the provider has reported the usage of the whole response.
func (a *Answer) HasFinalUsage() bool { return a.Told && !a.Interim }
