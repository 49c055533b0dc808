package company

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// Names in a vendor's account.
const (
	Credits          = "credits" // the metric, with two decimals; a dollar of cost is 100
	CustomersProject = "customers"
	EndUser          = "end_user"
	FreePlan         = "free"
	ProPlan          = "pro"
)

// MaxCustomers bounds a vendor. An account has at most a million keys.
const MaxCustomers = 900_000

const (
	credit          = 100
	enterpriseEvery = 1_000 // one customer in so many
	payingEvery     = 10
	usersPerTeam    = 20
)

// Vendor sells credits, as in docs/sell-credits.md. A customer follows from its number alone, so a small vendor is the
// beginning of a large one.
type Vendor struct {
	Account   string
	Customers []Customer // those that Grow has created
}

// Customer is an entity of the type customer, with monthly credits and a key.
type Customer struct {
	ID, Name  string
	Plan      string
	Allowance int64    // each month, in hundredths of a credit
	Pack      int64    // that it has bought; 0: none
	Teams     []string // of an enterprise, whose end users have budgets, too

	Budget, KeyID, Secret string // as created

	model string
}

func newCustomer(i int) Customer {
	name := numbered(adjectives[i%len(adjectives)]+" "+animals[i%len(animals)]+" Labs", i, len(adjectives)*len(animals))
	dice := diceOf(name, time.Time{})
	c := Customer{
		ID:        fmt.Sprintf("cus-%014x", dice.Uint64()>>8), // a payment provider's ids are in no order
		Name:      name,
		Plan:      FreePlan,
		Allowance: 500 * credit,
		model:     []string{gptMini, gptMini, gpt, sonnet}[dice.IntN(4)],
	}
	if i%payingEvery == 0 {
		c.Plan, c.Allowance, c.Pack = ProPlan, 5_000*credit, 5_000*credit
	}
	if i%enterpriseEvery == 0 {
		c.Allowance = 1_000_000 * credit
		for team := range 3 + dice.IntN(len(teamNames)-3) {
			c.Teams = append(c.Teams, fmt.Sprint(c.ID, "-team-", team+1))
		}
	}
	return c
}

// Caller draws a customer by Zipf's law: a few make many calls, and the long tail makes few each.
func (v *Vendor) Caller(dice *rand.Rand) *Customer {
	rank := math.Pow(float64(len(v.Customers)+1), dice.Float64())
	return &v.Customers[min(int(rank), len(v.Customers))-1]
}

// Event returns a call of a customer, which costs less than a credit.
func (v *Vendor) Event(c *Customer, dice *rand.Rand, at time.Time) client.Event {
	x := call{
		caller: c.ID, number: dice.Int64(), at: at, model: c.model, input: 100 + dice.Int64N(700),
		output: 20 + dice.Int64N(100),
	}
	e := x.event(v.Account)
	e.Key, e.Metadata = c.KeyID, nil // the vendor's own code has called the provider
	if len(c.Teams) > 0 {
		team := c.Teams[dice.IntN(len(c.Teams))]
		e.Entities = []string{team}
		e.Subjects = client.Subjects{EndUser: fmt.Sprint(team, "-user-", 1+dice.IntN(usersPerTeam))}
	}
	return e
}
