package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type eraseCmd struct {
	Account string      `arg:"" help:"ID of the account."`
	Subject cli.Subject `arg:"" help:"The person to erase, such as end_user:u-17 or member:ada@example.com. A member must be removed from the account first."`
	DryRun  bool        `env:"-" help:"Only show what would be removed and what would remain."`
	Yes     bool        `short:"y" env:"-" help:"Do not ask for confirmation."`
	cli.AdminFlags
}

func (c *eraseCmd) Run(ctx context.Context, k *kong.Context) error {
	who := cli.Visible(string(c.Subject))
	if err := cli.Confirm(k, c.Yes || c.DryRun, fmt.Sprintf("In %s, erase %s and delete their budgets?", c.Account, who)); err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		x, err := s.Erase(ctx, c.Account, client.ErasureRequest{Subject: string(c.Subject), DryRun: c.DryRun})
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, x)
		}
		_, err = fmt.Fprint(s.Out, erasureText(&x, who))
		return err
	})
}

func erasureText(x *client.Erasure, who string) string {
	var text strings.Builder
	removed := "Removed"
	if x.DryRun {
		removed = "Would remove"
		fmt.Fprintf(&text, "Dry run for %s: nothing was changed.\n", who)
	} else {
		fmt.Fprintf(&text, "Erased %s (%s). The nodes are now removing this person's name from their stored data.\n", who, x.ID)
	}
	var counts []string
	for _, kind := range sorting.Keys(x.Removed) {
		counts = append(counts, fmt.Sprintf("%s %d", kind, x.Removed[kind]))
	}
	if len(counts) == 0 {
		counts = []string{"nothing; check the spelling"}
	}
	fmt.Fprintf(&text, "%s: %s.\n", removed, strings.Join(counts, ", "))
	if x.Pseudonym != nil {
		fmt.Fprintf(&text, "Their usage stays in the ledger under the pseudonym %s.\n", *x.Pseudonym)
	}
	text.WriteString("Not removed:\n")
	for _, what := range x.Remaining {
		fmt.Fprintf(&text, "  %s\n", cli.Visible(what))
	}
	return text.String()
}

// pseudonymized returns the subjects that a flag lists, or nil if it was not given. The word none stands for no subject.
func pseudonymized(flag []string) *[]string {
	switch {
	case len(flag) == 0:
		return nil
	case slices.Equal(flag, []string{"none"}):
		return &[]string{}
	}
	return &flag
}

var pseudonymsColumn = cli.Column[client.Account]{Title: "PSEUDONYMS", Cell: func(a client.Account) string {
	if a.Pseudonymize == nil {
		return ""
	}
	return strings.Join(*a.Pseudonymize, ",")
}}
