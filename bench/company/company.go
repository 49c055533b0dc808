package company

import (
	"fmt"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Domain is that of all generated people's addresses.
const Domain = "staff.acme.test"

// Bounds of a Size.
const (
	MaxPeople = 20_000
	MaxCalls  = 50_000_000
)

// The company's calendar, in days before Company.Since.
const (
	HistoryDays = 61
	SpikeDay    = 3
)

const dollar = 1_000_000_000 // in nano-dollars

// DailyLimit is the spend after which a person makes no more calls that day, in nano-dollars.
const DailyLimit = 20 * dollar

// Size says how large a company is.
type Size struct {
	People int `json:"people"`
	// Calls is about how many calls the history has. It changes the length of sessions, not their number,
	// and spend changes with it. With 0, sessions have their real length: about 700 calls a person.
	Calls int `json:"calls"`
}

// Validate names the flag that is wrong.
func (s Size) Validate() error {
	if s.People < 0 || s.People > MaxPeople {
		return fmt.Errorf("--people %d: choose 0 to %d", s.People, MaxPeople)
	}
	if s.Calls < 0 || s.Calls > MaxCalls {
		return fmt.Errorf("--calls %d: choose 0 to %d", s.Calls, MaxCalls)
	}
	return nil
}

// Company is a generated company. It is safe for concurrent use.
type Company struct {
	Account string
	Since   time.Time // the midnight in UTC at which the history ends. Calls go on after it.
	Teams   []Team
	People  []Person // the first len(Teams) are the leads, in the order of Teams
	Budget  int64    // nano-dollars that no month needs, not even that of the spike

	// Applications call without a key, each for the entity whose id is its name. Whoever sets them creates those.
	Applications []Service

	eventsPerCall float64 // follows from Size.Calls
}

// Team is an entity of the type team.
type Team struct {
	ID, Name string
	Budget   int64 // nano-dollars a month

	job Service // calls with the team's shared key
}

// Person is a member with a key of their own.
type Person struct {
	Name, Email string
	Team        string // its ID
	Lead        bool
	Idle        bool // has a key, and never calls

	model    string
	sessions float64 // the chance of a session on a working day
	fixedDay int     // of each 14, on which a session is certain; days count from a Monday
}

// Names are an adjective and an animal. The lengths of the lists are coprime, so all pairs come before one repeats.
var (
	adjectives = strings.Fields("Agile Bold Brisk Calm Clever Curious Eager Gentle Hardy Jolly Keen Lively Mellow Nimble Patient Quiet Steady Tidy Witty")
	animals    = strings.Fields("Alpaca Badger Beaver Bison Dolphin Ferret Gecko Heron Ibex Koala Lemur Lynx Marmot Narwhal Ocelot Otter Panda Puffin Tapir Toucan Walrus")
	teamNames  = strings.Fields("Payments Mobile Web Data Infrastructure Security Growth Research Design Billing Quality Integrations")
	jobNames   = strings.Fields("code-review test-triage release-notes nightly-evals log-digest docs-bot")
)

// personModels has each model as often as people choose it.
var personModels = []string{opus, opus, sonnet, sonnet, gpt, gpt}

const (
	usualTeam    = 25   // people
	smallestTeam = 4    // a small company has a dozen teams as soon as each gets so many
	idleEvery    = 40   // one person in so many never calls
	usualChance  = 0.05 // the median of Person.sessions
)

// New generates the company of a valid size.
func New(account string, since time.Time, size Size) *Company {
	c := &Company{Account: account, Since: since, eventsPerCall: 1}
	teams := min(len(teamNames), (size.People+smallestTeam-1)/smallestTeam)
	teams = max(teams, size.People/usualTeam)
	for i := range teams {
		c.Teams = append(c.Teams, newTeam(i, size.People/teams))
	}
	for i := range size.People {
		c.People = append(c.People, c.newPerson(i))
	}
	if size.Calls > 0 && size.People > 0 {
		c.eventsPerCall = float64(size.Calls) / float64(c.historyCalls())
	}
	c.setBudgets()
	return c
}

// numbered tells apart the names that come again after each round of so many.
func numbered(name string, i, round int) string {
	if i < round {
		return name
	}
	return name + " " + strconv.Itoa(i/round+1)
}

// newTeam gives a small team's job fewer calls, so that people spend most in a company of any size.
func newTeam(i, people int) Team {
	name := numbered(teamNames[i%len(teamNames)], i, len(teamNames))
	id := strings.ToLower(strings.ReplaceAll(name, " ", "-"))
	dice := diceOf(id, time.Time{})
	job := Service{
		Name:   id + "-" + jobNames[i%len(jobNames)],
		Model:  []string{sonnet, gpt, gptMini}[i%3],
		Calls:  max(5, (15+dice.IntN(30))*min(people, usualTeam)/usualTeam),
		Input:  20_000 + dice.IntN(80_000),
		Output: 1_000 + dice.IntN(3_000),
		Cached: 20 * (i % 4),
	}
	return Team{ID: id, Name: name, job: job}
}

func (c *Company) newPerson(i int) Person {
	name := adjectives[i%len(adjectives)] + " " + animals[i%len(animals)]
	name = numbered(name, i, len(adjectives)*len(animals))
	dice := diceOf(name, time.Time{})
	team := i % len(c.Teams)
	if i >= smallestTeam*len(c.Teams) { // teams differ in size
		team = min(dice.IntN(len(c.Teams)), dice.IntN(2*len(c.Teams)))
	}
	return Person{
		Name:     name,
		Email:    strings.ToLower(strings.ReplaceAll(name, " ", ".")) + "@" + Domain,
		Team:     c.Teams[team].ID,
		Lead:     i < len(c.Teams),
		Idle:     i%idleEvery == idleEvery-1,
		model:    personModels[dice.IntN(len(personModels))],
		sessions: usualChance * math.Exp(1.3*dice.NormFloat64()), // a few people spend far more than the others
		fixedDay: dice.IntN(5) + 7*dice.IntN(2),
	}
}

// setBudgets gives each team from nine tenths to one and a half times what it has spent in 30 days, without the spike.
func (c *Company) setBudgets() {
	const days, step = 30, 50 * dollar
	spent := map[string]int64{}
	for n := range days {
		for _, x := range c.day(c.Since.AddDate(0, 0, -SpikeDay-1-n)) {
			spent[x.team] += x.cost()
		}
	}
	for i := range c.Teams {
		t := &c.Teams[i]
		percent := 90 + diceOf(t.Name, time.Time{}).Int64N(60)
		t.Budget = (spent[t.ID]/100*percent/step + 1) * step
		c.Budget += 2 * t.Budget
	}
	for _, x := range c.day(c.Since.AddDate(0, 0, -SpikeDay)) {
		c.Budget += x.cost()
	}
	c.Budget = (c.Budget + step - 1) / step * step
}

// diceOf returns the random numbers of a caller on a day. Those of the zero day decide what never changes.
func diceOf(caller string, day time.Time) *rand.Rand {
	name := fnv.New64a()
	name.Write([]byte(caller)) // never fails
	return rand.New(rand.NewPCG(uint64(day.Unix()), name.Sum64()))
}

func isWeekend(day time.Time) bool {
	return day.Weekday() == time.Saturday || day.Weekday() == time.Sunday
}
