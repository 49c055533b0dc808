package files

import (
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

var setFiles = map[string]string{
	"one": "secret-1", "two": "secret-2",
	"master":   "0123456789abcdefghijklmnopqrstuv",
	"aws":      `{"type":"aws_keys","access_key_id":"AKIDEXAMPLE","secret_access_key":"example"}`,
	"jwks":     `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"a","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`,
	"invoice":  `{tax_note: Net, due_days: 14, seller: {name: Acme}, layout: {entity_type: project, merge_models: true}}`,
	"euro":     `{currency: EUR, exchange_rate: 0.9}`,
	"yen":      `{currency: JPY}`,
	"due_days": `{due_days: 30}`,
}

var setPreparations = []string{
	"entity-type set project --name Project", "entity-type set customer --name Customer",
	"account create acme Acme", "entity set acme web project", "entity set acme data project", "entity set acme shop customer",
	"entity set acme globex customer", "capability set images --unit image", "capability set songs --unit song",
	"guardrail set acme g1 --url HOST/1", "guardrail set acme g2 --url HOST/2",
	"provider set p1 --kind openai --base-url HOST/1", "provider set p2 --kind openai --base-url HOST/2",
	"policy set acme a", "policy set acme b", "policy set acme c", "policy set acme d",
	"policy set acme pro --allowance requests=100/month", "policy set acme max --allowance requests=900/month",
}

var setCases = []setCase{
	{command: "key set acme KEY1", path: "~/keys/KEY1", setting: change.Of[client.Key](), flags: `
		name             fixed --name=A                --name=B
		policies         adds  --policy=b              --policy=c
		budgets          adds  --budget=usd=3/day      --budget=usd=50/month
		leads_may_rotate value --leads-may-rotate      --leads-may-rotate=false
		expires_at       value --expires-at=2099-01-01 --expires-in=24h
		expires_at       value -                       --never-expires
		policies         value -                       --no-policy`},
	{command: "policy set acme all", path: "~/policies/all", setting: change.Of[client.Policy](), unfilled: "allowance strict refuse_unpriced confine_objects", flags: `
		name                  value  --name=A                      --name=B
		mode                  fixed  --enforce                     --observe
		models.allow          only   --allow-model=gpt-*           --allow-model=claude-*
		models.block          adds   --block-model=o3*             --block-model=o1*
		models_except         grants --models-except=web           --models-except=data
		providers.allow       only   --allow-provider=p1           --allow-provider=p2
		providers.block       adds   --block-provider=p3           --block-provider=p4
		tools.allow           only   --allow-tool=exa/*            --allow-tool=git/*
		tools.block           adds   --block-tool=*/delete         --block-tool=*/drop
		guardrails            adds   --guardrail=g1                --guardrail=g2
		ips.allow             only   --allow-ip=10.0.0.0/8         --allow-ip=192.168.0.0/16
		ips.block             adds   --block-ip=10.0.0.1           --block-ip=10.0.0.2
		members.allow         only   --allow-member=*@acme.test    --allow-member=*@globex.test
		members.deny          adds   --deny-member=a@acme.test     --deny-member=b@acme.test
		rate_limits           adds   --rate=requests=60/minute,10  --rate=tokens=900/hour
		budgets               adds   --budget=usd=3/day            --budget=usd=50/month
		fallbacks             grants --fallback=gpt-5=gpt-4o       --fallback=gpt-4o=gpt-4o-mini
		concurrent            value  --concurrent=4                --concurrent=5
		holds                 value  --full-holds                  --full-holds=false
		default               value  --default                     --default=false
		allow_unpriced        value  --allow-unpriced              --allow-unpriced=false
		refuse_unpriced_tools value  --refuse-unpriced-tools       --refuse-unpriced-tools=false
		forbid_premium_tiers  value  --forbid-premium-tiers        --forbid-premium-tiers=false
		forbid_child_keys     value  --forbid-child-keys           --forbid-child-keys=false
		share_objects         value  --no-confine-objects          --no-confine-objects=false
		named_entities        value  --named-entities=own          --named-entities=any
		max_key_days          value  --max-key-days=900            --max-key-days=800
		wait_for_approval_ms  fixed  --wait-for-approval=2m        --wait-for-approval=3m
		wait_own_keys_only    value  --wait-own-keys-only          --wait-own-keys-only=false

		allow_unpriced,refuse_unpriced value - --refuse-unpriced
		share_objects,confine_objects  value - --confine-objects`},
	{command: "policy set acme plan", path: "~/policies/plan", setting: change.Of[struct {
		Strict    bool                  `json:"strict"`
		Budgets   []client.Budget       `json:"budgets"`
		Allowance *client.PlanAllowance `json:"allowance"`
	}](), flags: `
		strict                   value --strict                        --strict=false
		allowance.amount         fixed --allowance=requests=9/month    --allowance=requests=8/month
		allowance.roll_over      value --roll-over=3                   --roll-over=4
		allowance.price          value --price=20                      --price=25
		allowance.overage_price  value --overage-price=1               --overage-price=2
		allowance.cadence        fixed --allowance-timezone=Asia/Tokyo --allowance-timezone=Europe/Berlin
		budgets.limit            fixed --budget=usd=3/day              --budget=usd=4/day
		budgets.enforcement      value --soft                          --hard
		budgets.alert_thresholds value --alert-thresholds=50           --alert-thresholds=80
		budgets.carry_over.max   fixed --carry-over=1                  --carry-over=2&--budget=usd=3/day
		budgets.carry_over.debt  value --debt                          --debt=false`},
	{command: "policy bind acme a", path: "~/policies/a/bindings", setting: change.Of[client.Bindings](), flags: `
		keys     adds  --key=KEY2 --key=KEY3
		entities fixed web        data`},
	{command: "budget set acme web usd 9 --every month", path: "~/assignments?entity=web&capability=usd#", setting: change.Of[client.Assignment](),
		unfilled: "scope models subject default backfill low_balance guarantee_allocations from_export", flags: `
		enforcement      value --soft                --hard
		alert_thresholds value --alert-thresholds=50 --alert-thresholds=80
		carry_over.max   fixed --carry-over=1        --carry-over=2
		carry_over.debt  value --debt                --debt=false`},
	{command: "default set acme each", path: "~/defaults/each", setting: change.Of[client.Default](), unfilled: "type team_limits backfill customer_managed", flags: `
		subject          fixed --subject=member        -
		under            fixed --under=web             -
		budgets.limit    fixed --budget=usd=3/day      --budget=usd=4/day
		max              value --max=50                --max=60
		idle_days        value --idle-days=40          --idle-days=50
		approval_limits  value --approval-limit=usd=5  --approval-limit=usd=6`},
	{command: "entity set acme chat project", path: "~/entities/chat", setting: change.Of[client.Entity](), flags: `
		parent   fixed --parent=acme  -
		name     value --name=A       --name=B
		observe  fixed --observe      --enforce
		metadata adds  --metadata=a=1 --metadata=b=2`},
	{command: "entity-type set squad", path: "/v1/entity-types#squad", setting: change.Of[client.EntityType](), flags: `
		name    value --name=A          --name=B
		parents only  --parents=account --parents=project`},
	{command: "capability set points", path: "/v1/capabilities#points", setting: change.Of[client.Capability](), flags: `
		unit                 fixed --unit=point              -
		decimals             fixed --decimals=2              -
		from_cost.rate       fixed --per-usd=100             --per-usd=200
		from_cost.exceptions adds  --model-rate=o3*=150      --model-rate=o1*=120
		feature_rates        adds  --feature-rate=images=10  --feature-rate=songs=3
		from_cost            value -                         --not-derived`},
	{command: "account set acme", path: "~", setting: change.Of[client.Account](), unfilled: "sign_in embed_origins", flags: `
		detect_subjects         value --detect-subjects=false   --detect-subjects
		end_user_header         value --end-user-header=X-A     --end-user-header=X-B
		member_header           value --member-header=X-C       --member-header=X-D
		help_text               value --help-text=A             --help-text=B
		help_url                value --help-url=https://a.test --help-url=https://b.test
		refuse_unknown_entities value --refuse-unknown-entities --no-refuse-unknown-entities
		pseudonymize            adds  --pseudonymize=end_user   --pseudonymize=session`},
	{command: "provider set all", path: "/v1/providers/all", setting: change.Of[client.Provider](), unfilled: "preset region project gpt_api aliases_only", flags: `
		kind                  fixed --kind=openai                      -
		base_url              fixed --base-url=HOST/v1                 --base-url=HOST/v2&--credential-file=DIR/two&--header=X-A=1
		credential_set        fixed --credential-file=DIR/one          -
		header_names          adds  --header=X-A=1                     --header=X-B=2
		header_names          value -                                  --no-headers
		models                only  --models=m1                        --models=m2
		aliases               adds  --alias=fast=m1                    --alias=slow=m1
		translate             fixed --translate                        -
		apis                  only  --apis=responses                   --apis=chat
		websockets            grants --websockets=realtime             --websockets=responses
		quirks                adds  --quirk=family=kimi-k2             --quirk=supports_user_after_tool=false
		priority              value --priority=2                       --priority=3
		weight                value --weight=2                         --weight=3
		on_hangup             value --on-hangup=drain                  --on-hangup=finish
		first_byte_timeout_ms value --first-byte-timeout-ms=9000       --first-byte-timeout-ms=8000
		price_prefix          value --price-prefix=a                   --price-prefix=b
		price_as              adds  --price-as=m1=gpt-4o               --price-as=m2=gpt-4o-mini
		price_factor          value --price-factor=0.5                 --price-factor=0.8
		own_prices            fixed --own-prices                       --no-own-prices
		stand_in_prices       value --stand-in-prices                  --no-stand-in-prices`},
	{command: "mcp-server set exa", path: "/v1/mcp-servers/exa", setting: change.Of[client.MCPServer](), flags: `
		url            fixed --url=HOST/a              --url=HOST/b&--credential-file=DIR/two&--header=X-A=1
		credential_set fixed --credential-file=DIR/one -
		header_names   adds  --header=X-A=1            --header=X-B=2
		header_names   value -                         --no-headers
		prices         adds  --price=search=1          --price=crawl=2
		accounts       grants --open-to=acme           --open-to=other
		needs_policy   value --needs-policy            --no-needs-policy
		free_errors    value --free-errors             --free-errors=false
		timeout_ms     value --timeout-ms=9000         --timeout-ms=8000`},
	{command: "guardrail set acme pii", path: "~/guardrails/pii", setting: change.Of[client.Guardrail](), unfilled: "region guardrail_id guardrail_version", flags: `
		url            fixed --url=HOST/a              --url=HOST/b&--credential-file=DIR/two&--header=X-A=1
		credential_set fixed --credential-file=DIR/one -
		header_names   adds  --header=X-A=1            --header=X-B=2
		header_names   value -                         --no-headers
		scan           value --scan=both               --scan=responses
		mode           value --mode=observe            --mode=redact
		fail_open      value --fail-open               --fail-open=false
		timeout_ms     value --timeout-ms=900          --timeout-ms=800
		params         value --params={"a":1}          --params={"a":2}
		providers      only  --provider=p1             --provider=p2`},
	{command: "sink set acme logs", path: "~/sinks/logs", setting: change.Of[client.Sink](), flags: `
		type,encoding fixed --type=otlp    --type=http
		encoding     fixed --encoding=json --encoding=protobuf
		url          fixed --url=HOST/a   --url=HOST/b&--header=X-A=1
		header_names adds  --header=X-A=1 --header=X-B=2
		entity       value --entity=web   --entity=data
		sample       value --sample=0.5   --sample=0.25
		privacy      value --content      --no-content`},
	{command: "channel set acme mail", path: "~/channels/mail", setting: change.Of[client.Channel](), unfilled: "url", flags: `
		to           grants --email=a@acme.test --email=b@acme.test
		events       only   --events=budget.*   --events=request.created
		entity       value  --entity=web        --entity=data
		status       value  --disable           --enable
		to_concerned value  --email-concerned   --email-concerned=false`},
	{command: "channel set acme hook", path: "~/channels/hook", setting: change.Of[client.Channel](), unfilled: "to to_concerned", flags: `
		url      fixed --webhook=HOST/a  --webhook=HOST/b
		type,url value -                 --slack=HOST/c
		events   fixed --events=budget.* -
		entity   fixed --entity=web      -`},
	{command: "role set acme keeper", path: "~/roles#keeper", setting: change.Of[client.Role](), flags: `
		name        value  --name=A         --name=B
		tier        fixed  --tier=project   --tier=account
		permissions needed --allow=key:read --allow=key:write`},
	{command: "member roles acme MEMBER", path: "~/members/MEMBER", setting: change.Of[client.MemberRoles](), flags: `
		roles grants --role=member=web --role=member=data
		roles value  -                 --none`},
	{command: "scim connect acme", path: "~/scim", setting: change.Of[client.Directory](), flags: `
		roles grants --group=eng=member=web --group=ml=member=data`},
	{command: "identity-provider set acme okta", path: "~/identity-providers/okta", setting: change.Of[client.IdentityProvider](), flags: `
		issuer        fixed  --issuer=ISSUER1             --issuer=ISSUER2&--secret-file=DIR/two
		client_id     fixed  --client-id=a                --client-id=b&--secret-file=DIR/two
		client_secret fixed  --secret-file=DIR/one        -
		domains       grants --domain=acme.test           --domain=globex.test
		groups_claim  value  --groups-claim=teams         --groups-claim=roles
		roles         grants --group=eng=member=web       --group=ml=member=data`},
	{command: "trust set acme ci", path: "~/trusts/ci", setting: change.Of[client.Trust](), unfilled: "key", flags: `
		issuer       fixed --issuer=https://127.0.0.1:1 --issuer=https://127.0.0.1:2
		audience     fixed --audience=a                 --audience=b
		claims       adds  --claim=org=1                --claim=repo=2
		member_claim fixed --member-claim=email         --member-claim=upn
		entity       value --entity=web                 --entity=data
		subjects     adds  --subject=job=run_id         --subject=branch=ref
		jwks         fixed --jwks-file=DIR/jwks         -

		key,member_claim,entity value - --key=KEY2&--remove=entity`},
	{command: "cost-report set p1", path: "/v1/cost-reports/p1", setting: change.Of[client.CostReport](), flags: `
		kind      fixed  --kind=openai            -
		admin_key fixed  --admin-key-file=DIR/one -
		base_url  fixed  --base-url=HOST/a        --base-url=HOST/b&--admin-key-file=DIR/two
		providers grants --providers=p2           --providers=p1
		models    grants --models=gpt-*           --models=o3*
		tolerance value  --tolerance=2.00         --tolerance=3.00`},
	{command: "retention set acme", path: "~/retention", setting: change.Of[client.Retention](), flags: `
		days           fixed --days=400       --days=500
		days           value -                --for-ever
		require_export value --require-export --require-export=false`},
	{command: "statement buyer acme shop", path: "~/buyers/shop", setting: change.Of[client.Party](), flags: `
		name    fixed --name=A    --name=B
		address value --address=C --address=D
		tax_id  value --tax-id=E  --tax-id=F
		contact value --contact=G --contact=H

		name,address,tax_id,contact value - --clear`},
	{command: "entity plan acme shop pro", path: "~/entities/shop/plan", setting: change.Of[client.EntityPlan](), unfilled: "used as_of extend_to", flags: `
		quantity           value --quantity=5             --quantity=6
		paused             value --paused                 --no-paused
		overage_limit      value --overage-limit=7        --overage-limit=8
		price              value --price=9                --price=10
		then.plan          fixed --then=max               -
		then.at            fixed --at=2099-01-01          --at=2098-01-01
		then.quantity      fixed --then-quantity=2        --then-quantity=3
		then.overage_limit fixed --then-overage-limit=4   --then-overage-limit=5
		then               value -                        --then-cancel
		then               value -                        --no-then`},
}

// setSteps are commands that run in order. One after a ! must fail. After => is what it prints, or with "no" does not.
const setSteps = `
	policy set acme new
	policy set acme new
	policy set acme new --block-model o3 --observe
	! policy set acme new --strict => new --strict & --observe & --enforce & no bt_
	policy set acme new --strict --keep => "observe"
	policy set acme new --rate requests=5/minute --observe => "observe" & "o3"
	policy set acme new --remove observe => "enforce"
	! policy set acme new => You did not give any settings & --replace
	! policy set acme new --remove observe => is not set
	! policy set acme new --remove colour => colour does not match any setting
	! policy set acme new --remove block-model= => has nothing after the equals sign
	! policy set acme new --remove strict=true => has no items
	! policy set acme new --remove rate=tokens/day => There is no such item & Choose from requests/minute
	! policy set acme new --remove strict --replace
	policy set acme new --remove rate=requests/minute --remove block-model --block-model o1 => "o1" & no "o3" & no "minute"
	! policy set acme mistyped --remove strict => The item that you named does not exist
	! policy set acme mistyped --soft => apply to a budget, but this command names none. Add one, such as --budget
	policy set acme new --budget usd=0/never --budget usd=5/day --timezone Asia/Tokyo --anchor 2026-01-01 => Tokyo
	policy set acme new --remove budget=usd/day => no "day" & "never"
	! policy set acme new --low-balance 2 => --low-balance applies to a budget, but this command names none. Add one, such as --budget

	policy bind acme d web data
	! policy bind acme d => You did not give any settings & policy bind acme d & --replace
	policy bind acme d --remove entity=web => ["data"]
	policy bind acme d --replace => "entities":[]
	entity policies acme globex b
	entity policies acme globex c => ["b","c"]
	entity policies acme globex --remove policy=b => ["c"]
	entity policies acme globex b --replace => ["b"]
	entity policies acme globex --none => []

	entity plan acme globex pro --quantity 5 --paused --used 3 --anchor 2026-01-01 --as-of 2026-01-02
	! entity plan acme globex pro => --no-paused --no-then
	entity plan acme globex --extend-to 2099-01-01 --quantity 6 => "paused":true
	entity plan acme globex pro --replace => no "paused":true
	entity plan acme globex --cancel => "plan":""

	budget set acme data usd 50 --every month --guarantee-allocations --alert-thresholds 70
	budget set acme data usd 60 --every month => "guarantee_allocations":true & [70]
	budget set acme data usd 5 --every day --scope web --models o3 --timezone Asia/Tokyo --anchor 2026-01-01 --soft --no-backfill
	budget set acme data usd 6 --every day --scope web --models o3 => "soft" & Tokyo
	budget set acme data usd 7 --every day --subject member:ada@acme.test --backfill => no "soft"
	budget set acme data usd 0 --every never --low-balance 2 --mode cap
	budget set acme data usd 0 --every never --remove low-balance => no "low_balance"
	default set acme keys --type key --budget usd=1/day --backfill
	default set acme keys --customer-managed
	default set acme keys --budget usd=9/month => "day" & "month" & "key" & "customer_managed":true
	default set acme keys --remove customer-managed --remove budget=usd/day => no "day" & no "customer_managed"
	! default set acme other --type key => give --budget
	! capability set songs --model-rate o3*=150 => Add --per-usd

	! provider set groq => give --kind or --preset
	provider set groq --preset groq --models m1 --priority 4
	provider set groq --preset groq --weight 2 => ["m1"]
	provider set groq --kind anthropic --base-url HOST/a => no "preset" & no "price_prefix" & no "finish" & "priority":4
	provider set groq --preset openrouter => openrouter.ai & "priority":4
	provider set groq --budget usd=5/month --budget-account acme
	provider set groq --remove budget=usd/month --budget-account acme => "items":[]
	provider set aws --kind bedrock --region eu-west-1 --translate --gpt-api converse --credential-file DIR/aws
	provider set aws --priority 2 => eu-west-1 & "converse"
	provider set p2 --alias quick=m2 --aliases-only
	provider set p2 --priority 1 => "aliases_only":true
	provider set azure --kind azure --project a
	provider set azure --project b => "azure"
	! provider set all --base-url HOST/v3 => credential is never sent
	! provider set all --base-url HOST/v3 --credential-file DIR/one => headers (X-A) cannot be reused
	provider set all --base-url HOST/v3 --credential-file DIR/one --remove header => no X-A
	! provider set all --remove credential => You cannot remove this secret. Replace it
	guardrail set acme g2 --type bedrock --region eu-west-1 --guardrail-id abc --guardrail-version 1 --credential-file DIR/aws => no 127.0.0.1
	guardrail set acme g2 --guardrail-version 2 => "abc" & "bedrock"

	identity-provider set acme okta --replace --issuer ISSUER1 --client-id a --secret-file DIR/one --group eng=member=web --move-keys
	identity-provider set acme okta --group eng=member=web --group ml=member=data => "web","move_keys":true
	scim connect acme --group eng=member=web --move-keys
	! scim connect acme => You did not give any settings
	channel set acme mail --disable
	channel set acme mail --entity data => still disabled

	prices set own --in 1 --out 2 --cached 0.5 --cache-write 3 --price output_cost_per_image=0.04 --fact max_output_tokens=99
	prices set own --out 4 => cache_read & per_image & max_output_tokens
	prices set own --fact deprecation_date=2031-05-06 => 2031-05-06 & max_output_tokens
	! prices set own --fact deprecation_date=soon => is not a date
	prices set own --remove fact=deprecation_date => no deprecation_date & max_output_tokens
	prices set own --remove cached --remove price=output_cost_per_image => no "cache_read & no per_image": & cache_creation
	! prices set own --remove cached => matches none of the model's prices
	prices set own --in 1 --replace --effective-at YESTERDAY => no "output_cost
	prices set own --alias-of gpt-4o => no input_cost
	! prices set unknown --fact max_output_tokens=99 => would have no price

	statement settings acme DIR/invoice
	statement settings acme DIR/due_days => "Net" & "due_days":30
	statement settings acme --remove tax-note => no "Net" & "due_days":30
	statement preview acme --group-by metadata:a --format json => "entity_type":"project" & "merge_models":true & metadata:a
	statement preview acme --depth 0 --no-merge-models --format json => "depth":0 & "merge_models":false
	account create abroad
	statement settings abroad DIR/euro
	statement settings abroad DIR/due_days => "exchange_rate"
	statement settings abroad DIR/yen => no "exchange_rate"
	statement settings abroad DIR/due_days --replace => "JPY"
	statement settings acme DIR/due_days --replace => no "Acme"
`
