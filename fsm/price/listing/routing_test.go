package listing

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var builtin = sync.OnceValues(func() (*price.Book, *seller.Directory) {
	book := must(price.NewLayer(price.Builtin, must(price.ParseCompact(catalog.Builtin().Text))))
	return book, must(new(Cache).Of(book))
})

// route returns the providers that a name reaches. A provider is written as [?][!][old-]PRESET[=MODELS][^PRIORITY], where
// ? says that it lacks the call's API, ! that a policy blocks it, and old- that release 0.6.0 has stored it.
// "server" has no preset.
func route(d *seller.Directory, name string, providers ...string) (reached []string) {
	var offers []seller.Offer
	var ids []string
	for _, text := range providers {
		text, otherAPI := strings.CutPrefix(text, "?")
		o := seller.Offer{Model: name, Speaks: !otherAPI}
		text, o.Blocked = strings.CutPrefix(text, "!")
		text, isOld := strings.CutPrefix(text, "old-")
		text, priority, _ := strings.Cut(text, "^")
		id, models, _ := strings.Cut(text, "=")
		o.Priority, _ = strconv.Atoi(priority)
		p := preset.Find(id)
		s := seller.Settings{ID: "x", Preset: p.ID, Kind: p.Kind, BaseURL: "http://proxy", PricePrefix: p.PricePrefix}
		if isOld {
			s.Preset, s.Models = "", preset.FormerModels(id)
		}
		if models != "" {
			s.Models = []string{models}
		}
		o.Identity, o.ByName = seller.Identify(s), slices.Contains(s.Models, name)
		if len(s.Models) == 0 || slices.ContainsFunc(s.Models, func(m string) bool { return modelname.MatchCase(m, name) }) {
			offers, ids = append(offers, o), append(ids, id)
		}
	}
	for _, i := range d.Choose(offers) {
		reached = append(reached, ids[i])
	}
	return reached
}

func TestOfEveryPairOfPresetsOnlyTheSellersGetAName(t *testing.T) {
	t.Parallel()
	_, d := builtin()
	sellers := map[string][]string{}
	for _, m := range d.Models {
		if !slices.Contains(sellers[m.Name], m.Seller) {
			sellers[m.Name] = append(sellers[m.Name], m.Seller)
		}
	}
	if len(sellers) < 1_500 {
		t.Fatalf("the catalog has only %d names", len(sellers))
	}
	for name, selling := range sellers {
		for _, one := range selling {
			for _, other := range preset.IDs() {
				for _, pair := range [][]string{{one, other}, {other, one}} {
					got := slices.Sorted(slices.Values(route(d, name, pair...)))
					want := slices.DeleteFunc(slices.Sorted(slices.Values(pair)), func(id string) bool {
						bothSelfHosted := preset.Find(one).SelfHosted && preset.Find(other).SelfHosted
						return !slices.Contains(selling, id) && !bothSelfHosted
					})
					if !slices.Equal(got, want) {
						t.Fatalf("of %v, %s reaches %v, want %v", pair, name, got, want)
					}
				}
				isNarrowed := preset.Find(other).Sells != preset.Deployments && !slices.Contains(selling, other)
				if isNarrowed && slices.Contains(route(d, name, "old-"+other, one), other) {
					t.Fatalf("%s of %s reaches a stored %s", name, one, other)
				}
			}
		}
	}
}

func TestALocalNameReachesNoVendor(t *testing.T) {
	_, d := builtin()
	for name := range strings.FieldsSeq(`deepseek-r1:70b gpt-oss:20b mistral:7b codestral:latest gemma3:27b gemma-5-27b-it
		qwen3-coder:30b hf.co/acme/model:Q4_K_M acme/support-llama-8b Qwen/Qwen9-32B deepseek-r1-distill-qwen-32b openai/whisper-tiny`) {
		for _, vendor := range preset.All() {
			for _, local := range []string{"ollama", "vllm", "old-ollama", "vllm=*"} {
				for _, other := range []string{vendor.ID, "old-" + vendor.ID} {
					got := route(d, name, other, local)
					if !vendor.SelfHosted && (len(got) != 1 || got[0] == vendor.ID) {
						t.Errorf("of %s and %s, %s reaches %v", other, local, name, got)
					}
				}
			}
		}
	}
}

// Which seller has a line's latest model changes with each catalog, so the test adds one that Azure has and one that it lacks.
func TestWhereANameGoes(t *testing.T) {
	_, whole := builtin()
	d := seller.NewDirectory(seller.Listing{Models: append(slices.Clone(whole.Models),
		seller.Model{Seller: "anthropic", Name: "claude-opus-8"},
		seller.Model{Seller: "azure", Name: "claude-opus-8"},
		seller.Model{Seller: "openai", Name: "gpt-8-astra"},
	)})
	for line := range strings.Lines(strings.TrimSpace(`
		gpt-4o                                  | groq openai                     | openai
		gpt-4o                                  | old-groq old-openai             | openai
		gpt-4o                                  | groq^-1 openai                  | openai
		gpt-4o                                  | ollama^-1 openai                | openai
		gpt-4o                                  | azure openai                    | azure openai
		gpt-4o                                  | openai xai=gpt-4o               | xai openai
		gpt-4o                                  | openai server=gpt-*             | openai server
		gpt-4o                                  | old-ollama openai               | ollama openai
		gpt-4o                                  | groq                            |
		gpt-4o                                  | old-groq                        | groq
		gpt-4o                                  | old-groq !openai                |
		whisper-1                               | groq openai                     | openai
		whisper-1                               | old-openai                      |
		ft:gpt-4o-mini-2024-07-18:acme::x1      | azure ollama openai             | openai
		text-embedding-005                      | openai vertex                   | vertex
		gpt-9.1-astra                           | cerebras groq ollama openai     | openai
		gpt-9-nova                              | cerebras ollama openai          | openai
		gpt-9-nova                              | old-groq old-openai             | openai
		gpt-9.1-astra                           | azure openai                    | openai
		gpt-9-1-astra                           | azure openai                    | azure
		gpt-9.1-astra-eu                        | azure openai                    | azure
		GPT-9.1-astra                           | azure openai                    | azure
		gpt-6.2-astra-2                         | azure openai                    | azure
		gpt-9-nova                              | azure openai                    | azure
		gpt-4o-2                                | azure openai                    | azure
		gpt-41                                  | azure openai                    | azure
		claude-opus-9-9                         | azure anthropic                 | azure anthropic
		claude-opus-9-20290105                  | azure anthropic vllm            | azure anthropic
		claude-opus-9                           | azure !anthropic                | azure
		claude-opus-9                           | azure=claude-opus-9 anthropic   | azure
		claude-opus-5-5-2                       | azure anthropic                 | azure
		claude-opus-5-2                         | azure anthropic                 | azure
		claude-opus-9-prod                      | azure anthropic                 | azure
		gpt-9.1-astra                           | azure=prod openai               | openai
		gpt-9.1-astra                           | !azure openai                   | openai
		gpt-4o-prod                             | azure openai                    | azure
		gpt-4o-prod                             | azure=gpt-4o-prod old-openai    | azure
		gpt-4o-prod                             | !azure openai                   |
		gpt-4o-local                            | openai vllm                     | vllm
		gpt-2                                   | openai vllm                     | vllm
		o9-mini                                 | groq openai                     | openai
		claude-opus-9-9                         | anthropic groq vertex vllm      | anthropic vertex
		claude-opus-9-9                         | openai                          |
		gemini-9-flash                          | gemini ollama vertex            | gemini vertex
		grok-9                                  | groq ollama xai                 | xai
		deepseek-v9-pro                         | cerebras deepseek fireworks     | deepseek
		deepseek-v9-pro                         | deepseek server=deepseek*       | server
		deepseek-r1:70b                         | deepseek groq                   |
		deepseek-r1:70b                         | old-deepseek !ollama            |
		us.anthropic.claude-opus-9-v1:0         | anthropic azure bedrock vllm    | bedrock
		arn:aws:bedrock:r:1:profile/x           | bedrock openrouter vllm         | bedrock
		accounts/acme/models/own                | fireworks together vllm         | fireworks
		openai/gpt-4o                           | groq openai openrouter together | openrouter
		anthropic/claude-sonnet-4.5             | azure openrouter vllm           | openrouter
		z-ai/glm-4.6                            | azure openrouter together       | openrouter
		z-ai/glm-4.6                            | openrouter vllm                 | vllm
		z-ai/glm-4.6                            | openrouter !vllm                | openrouter
		Qwen/Qwen9-32B                          | openrouter together             | together
		openai/gpt-oss-120b                     | groq old-openai together        | groq together
		openai/gpt-oss-120b                     | groq vllm=openai/gpt-oss-120b   | vllm
		openai/gpt-oss-120b                     | groq^1 vllm=openai/gpt-oss-120b | vllm groq
		openai/gpt-oss-120b                     | groq vllm^-1                    | vllm groq
		llama-9-70b-versatile                   | groq openai                     | groq
		mistral-small-hr                        | mistral ?vllm=mistral-small-hr  | vllm
		llama3.3                                | groq ?ollama                    | ollama
		claude-instant                          | anthropic ?ollama               | ollama anthropic
		gpt-9                                   | azure=gpt-*^4 old-openai        | azure openai
		gpt-9                                   | azure=gpt-9^4 openai            | azure
		gpt-41                                  | azure^4 openai                  | azure
		gpt-6.3-astra-pro                       | openai server=gpt-*^1           | openai server
		claude-3-5-haiku                        | anthropic vertex^1              | vertex
		gemini-9-pro                            | azure gemini                    | gemini
		acme/hr-model                           | openrouter !vllm=acme/*         |
		gpt-4o-2                                | !azure=gpt-4o-2 openai          |
		house-model                             | azure !vllm=house-model         |
		ft:open-mistral-7b:a:20240514:c         | groq mistral openai together    | mistral
		acme/Meta-Llama-3.1-8B-Instruct-abc123  | groq together                   | together
		codex-max                               | cerebras openai                 |
		fast                                    | groq openai=fast vllm           | openai
		house-model                             | groq openai vllm                | vllm
		house-model                             | azure vllm=house-model          | vllm
		house-model                             | groq !vllm                      |`)) {
		row := strings.Split(line, "|")
		if got := route(d, strings.TrimSpace(row[0]), strings.Fields(row[1])...); !slices.Equal(got, strings.Fields(row[2])) {
			t.Errorf("%s: it reaches %v", strings.Join(strings.Fields(line), " "), got)
		}
	}
}

func TestAPriceUnderASellersPrefixListsAModelThere(t *testing.T) {
	own := must(price.ParseMap([]byte(`{"openai/zebra":{"input_cost_per_token":1},"openai/ft:zebra:a:b":{"input_cost_per_token":1}}`)))
	d := must(new(Cache).Of(must(price.NewLayer(price.Override, own.Entries))))
	for _, name := range []string{"zebra", "ft:zebra:a:b", "gpt-4o"} { // this book has no catalog
		if got := route(d, name, "groq", "openai", "vllm"); !slices.Equal(got, []string{"openai"}) {
			t.Errorf("%s reaches %v", name, got)
		}
	}
}

func TestAMakerThatComesFirstKeepsAModelThatItsSpareListsSooner(t *testing.T) {
	newer := must(price.ParseMap([]byte(`{"vertex_ai/claude-opus-9":{"input_cost_per_token":1}}`)))
	d := must(new(Cache).Of(must(price.NewBook(newer.Entries))))
	if got := route(d, "claude-opus-9", "anthropic", "vertex^1"); len(got) != 2 {
		t.Errorf("it reaches %v", got)
	}
}

func FuzzAnyNameIsRoutedAndPriced(f *testing.F) {
	for _, name := range []string{"", "ft:", "arn:", "a.b.", "//", "claude-4-5-opus", "gpt-99999999999999999999", "@preset/", "\xff-7b:"} {
		f.Add(name)
	}
	book, d := builtin()
	f.Fuzz(func(t *testing.T, name string) {
		route(d, name, preset.IDs()...)
		for _, p := range preset.All() {
			if relative, ok := d.StandIn(&p, name); ok && (p.SelfHosted || costOf(book, relative.Entry) < 0) {
				t.Errorf("at %s, %q is charged as %+v", p.ID, name, relative)
			}
		}
	})
}

func BenchmarkChoose(b *testing.B) {
	_, d := builtin()
	for _, name := range []string{"gpt-4o", "gpt-9.1-astra"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				route(d, name, "anthropic", "groq", "openai")
			}
		})
	}
}

func TestBesideAzureANextVersionGoesWhereItsPredecessorGoes(t *testing.T) {
	_, d := builtin()
	for name, maker := range map[string]string{
		"claude-opus-19": "anthropic", "claude-sonnet-19-1": "anthropic", "claude-haiku-19": "anthropic",
		"gpt-19.1-astra": "openai", "gpt-19-mini": "openai", "o19-mini": "openai", "gemini-19-flash": "gemini",
	} {
		predecessor := d.Predecessor(new(preset.Find(maker)), name)
		for _, others := range []string{"azure", "azure^-1", "azure^1", "azure vllm", "azure groq ollama"} {
			providers := append(strings.Fields(others), maker)
			if got, want := route(d, name, providers...), route(d, predecessor, providers...); !slices.Equal(got, want) {
				t.Errorf("of %v, %s reaches %v, and %s %v", providers, name, got, predecessor, want)
			}
		}
	}
}
