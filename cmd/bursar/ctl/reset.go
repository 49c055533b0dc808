package ctl

import (
	"context"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type memberResetCmd struct {
	Email string `arg:"" help:"Email that the person signs in with."`
	Yes   bool   `short:"y" env:"-" help:"Do not ask for confirmation."`
	AdminFlags
}

func (c *memberResetCmd) Run(ctx context.Context, k *kong.Context) error {
	if err := confirm(k, c.Yes, fmt.Sprintf("Reset the password, 2FA, passkeys and tokens of %s?", c.Email)); err != nil {
		return err
	}
	link := column[client.Invitation]{title: "LINK (shown once)", cell: func(i client.Invitation) string {
		if i.Link == "" {
			return "sent by mail"
		}
		return i.Link
	}}
	ends := column[client.Invitation]{title: "UNTIL", cell: func(i client.Invitation) string { return at(&i.ExpiresAt) }}
	return c.With(k, func(s *Conn) error {
		i, err := s.ResetPerson(ctx, c.Email)
		s.absolute(&i)
		return table(s, []column[client.Invitation]{link, ends}).one(i, err)
	})
}
