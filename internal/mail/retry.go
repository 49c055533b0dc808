package mail

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/textproto"
	"time"

	"github.com/wneessen/go-mail"
)

// The hazard: mail services limit their rate with a temporary refusal (RFC 5321, 4.2.1), and an import sends hundreds of mails
// at once. So all mail of a node shares a few connections, and a refusal rests its connection, which slows all the others.
const (
	maxConnections = 3
	maxWaiting     = 20_000
	firstPause     = 500 * time.Millisecond
	maxPause       = time.Minute
	usualPatience  = 30 * time.Minute
)

var errBacklog = errors.New("too many mails are waiting for the mail server")

// outbox has the mails of a node that are on their way.
type outbox struct {
	waiting     chan struct{}
	connections chan struct{}
}

func newOutbox() outbox {
	return outbox{waiting: make(chan struct{}, maxWaiting), connections: make(chan struct{}, maxConnections)}
}

// send makes attempts until one succeeds or fails for good, or the message's patience ends.
func (o outbox) send(ctx context.Context, m Message, attempt func() error) error {
	select {
	case o.waiting <- struct{}{}:
		defer func() { <-o.waiting }()
	default:
		return errBacklog
	}
	end := time.Now().Add(cmp.Or(m.Patience, usualPatience))
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := o.inTurn(ctx, attempt)
		awaitsServer := isUnreachable(err) && time.Now().After(m.HandBackUntil)
		if mayPass := isDeferred(err) || awaitsServer; !mayPass || time.Until(end) < pause {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// inTurn makes one attempt when a connection is free.
func (o outbox) inTurn(ctx context.Context, attempt func() error) error {
	select {
	case o.connections <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	err := attempt()
	if isDeferred(err) {
		time.AfterFunc(firstPause, func() { <-o.connections })
	} else {
		<-o.connections
	}
	return err
}

// isDeferred reports whether the server has answered with a 4xx, at any step.
func isDeferred(err error) bool {
	if refusal, ok := errors.AsType[*mail.SendError](err); ok {
		return refusal.IsTemp() || refusal.Reason == mail.ErrConnCheck
	}
	reply, ok := errors.AsType[*textproto.Error](err)
	return ok && reply.Code/100 == 4
}

// isUnreachable reports whether the connection failed before the mail was begun, so that no retry can double it.
func isUnreachable(err error) bool {
	if _, wasBegun := errors.AsType[*mail.SendError](err); wasBegun {
		return false
	}
	_, isOfNetwork := errors.AsType[net.Error](err)
	return isOfNetwork || errors.Is(err, io.EOF)
}
