package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client"
)

// checkGroups names the mappings that match none of the groups that a directory has sent.
func checkGroups(ctx context.Context, r *Report, admin *client.Admin, accounts []string) {
	for _, account := range accounts {
		d, err := within(ctx, func(ctx context.Context) (client.Directory, error) { return admin.Directory(ctx, account) })
		if err != nil || len(d.Groups) == 0 { // most accounts have no directory, and few tokens may read one
			continue
		}
		for _, role := range d.Roles {
			matches := func(g client.DirectoryGroup) bool {
				return slices.Contains([]string{g.ID, g.Name, g.ExternalID}, role.Group)
			}
			if !slices.ContainsFunc(d.Groups, matches) {
				r.Check("groups", account).Warn(
					fmt.Sprintf("The group %q is mapped to the role %s in %s, but the SCIM directory has no such group. Nobody gets the role from this mapping.", role.Group, role.Role, role.Entity),
					"Set your identity provider to sync that group to Bursar. Or map the role to one of the groups that `bursar scim show` lists.")
			}
		}
	}
}
