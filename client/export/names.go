package export

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// A sink without content gets no more of a person than the ledger holds. A pseudonym exists only once its call is in the
// ledger, so a record leaves such a name out, and its event id leads to the ledger line.

const (
	subjectMember = "member"
	namesWait     = 10 * time.Second // for the cluster to say which names of a batch have pseudonyms
)

// Pseudonymized returns the subjects for whose values an account's ledger has pseudonyms.
func Pseudonymized(ctx context.Context, c *client.Client, account string) ([]string, error) {
	var settings struct {
		Pseudonymized []string `json:"pseudonymized"`
	}
	err := c.AskForGateway(ctx, client.GatewayRequest{Path: "/v1/gateway/settings"}, map[string]string{"account": account}, &settings)
	return settings.Pseudonymized, err
}

// withholdNames removes the names that have pseudonyms from a batch for a sink without content.
func (x *Exporter) withholdNames(s *Sink, batch []*queued) {
	if s.Content {
		return
	}
	ctx, cancel := context.WithTimeout(x.ctx, namesWait)
	defer cancel()
	byAccount := map[string]func(subject string) bool{}
	for _, r := range batch {
		if r.Member == "" && len(r.Subjects) == 0 {
			continue
		}
		if byAccount[r.Account] == nil {
			byAccount[r.Account] = x.personalSubjects(ctx, r.Account)
		}
		r.removeNames(byAccount[r.Account])
	}
}

// personalSubjects returns the test for an account's subjects with pseudonyms. If the cluster does not tell, all count.
func (x *Exporter) personalSubjects(ctx context.Context, account string) func(subject string) bool {
	if x.Pseudonymized != nil {
		if subjects, err := x.Pseudonymized(ctx, account); err == nil {
			return func(subject string) bool { return slices.Contains(subjects, subject) }
		}
	}
	return func(string) bool { return true }
}

// removeNames takes the member and the subjects that isPersonal reports out of a record.
func (r *Record) removeNames(isPersonal func(subject string) bool) {
	if isPersonal(subjectMember) {
		r.Member = ""
	}
	r.Subjects = maps.Clone(r.Subjects) // other sinks' records have the same map
	maps.DeleteFunc(r.Subjects, func(subject, _ string) bool { return isPersonal(subject) })
}
