package fsm

// MemberListener is a module whose state follows the members of accounts.
type MemberListener interface {
	// MemberStatusChanged is called in the entry that has suspended, removed, invited or activated a
	// member. v has the member as they are now.
	MemberStatusChanged(t *Txn, v ModuleView, account, member string)
}

// SignOutListener is a module that keeps members signed in.
type SignOutListener interface {
	// SignedOut is called in the entry that has ended a member's sessions, other than by a suspension. An empty
	// member stands for all of the account. ends reports whether what was proved with some factors is over.
	SignedOut(t *Txn, v ModuleView, account, member string, ends func(factors []string) bool)
}

// UpgradeListener is a module that migrates its state when the cluster version rises.
type UpgradeListener interface {
	// Upgraded is called in the entry that has raised the cluster version. v has the new one.
	Upgraded(t *Txn, v ModuleView, from Version)
}

// MemberStatusChanged tells each MemberListener that the entry has changed a member's status.
func (x *Txn) MemberStatusChanged(account, member string) {
	notify(x.t, func(l MemberListener, t *Txn, v ModuleView) { l.MemberStatusChanged(t, v, account, member) })
}

// SignedOut tells each SignOutListener that the entry has ended sessions.
func (x *Txn) SignedOut(account, member string, ends func(factors []string) bool) {
	notify(x.t, func(l SignOutListener, t *Txn, v ModuleView) { l.SignedOut(t, v, account, member, ends) })
}

// notify calls f for each module that is an L, in the order of their numbers.
func notify[L any](t *txn, f func(l L, t *Txn, v ModuleView)) {
	for id := range maxModules {
		if l, ok := t.s.modules[id].(L); ok {
			f(l, &Txn{t, id}, &View{s: t.s})
		}
	}
}
