# The data plane's OpenAPI document. openapi.go fills in each ${name} from the constants that the
# parsers use, and makes an enum of each x-enumDescriptions.
openapi: 3.1.0
info:
  title: Bursar data plane
  version: v1
  description: |
    Check a call against its budgets before you make it, and record what it used afterwards. Any node
    answers, on `--http-addr`.

    - Send `Authorization: Bearer` with a token of role `service` or `root`.
    - Amounts are integers in a capability's smallest unit. `usd` has 9 decimals, so $1.50 is 1500000000.
    - Times are RFC 3339. Lengths of strings count bytes of UTF-8. Ids and names have no control characters.
    - An unknown or repeated request field is an error, and `null` counts as absent. Responses may gain fields and codes.
    - Bodies are JSON, or msgpack with `Content-Type: application/msgpack` and the same field names.
      The response has the request's encoding, unless `Accept` names the other. Errors are always JSON.
    - A body has at most ${bodyKiB} KiB, or ${listBodyKiB} KiB for `/v1/checks` and `/v1/ingest`; headers at most ${headerKiB} KiB.
      Send a `Content-Length` or a chunked body, never both. Compressed bodies are refused.
    - A node that is ready repeats a request's `Bursar-Request` header of up to 64 bytes, so that you can match the response.

    The routes below `/v1/gateway/` serve Bursar's own gateway and are not described here.
servers:
  - url: /
security:
  - token: []
tags:
  - name: checks
    description: Ask before a call.
  - name: events
    description: Record usage after a call.
  - name: reservations
    description: |
      A reservation holds amounts from a check until it is settled by an event, released or expires.
      Any node takes these requests.
  - name: proxies
    description: Let nginx, Envoy or Traefik ask for the application.
  - name: node
    description: These routes need no token.

paths:
  /v1/check:
    post:
      operationId: check
      tags: [checks]
      summary: Decide whether a call may be made, and optionally reserve its usage
      description: |
        The call is allowed if the policies permit it and every matching hard limit has room, from the
        named entities up to the account. A denial is a 200, too: read `allowed`.

        Without `reserve_ttl_ms` nothing is held, so concurrent calls can pass a hard limit together.
        Such a check changes no state, except that rate limits count its `requests`.

        If the response to a check that reserves is lost, release its `Bursar-Check` id, and then retry with a new id.
      parameters:
        - &checkID
          name: Bursar-Check
          in: header
          description: '`chk_` and 16 to 60 random letters, digits, `-` or `_`. After this id is released, a check with it gets 410.'
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json: &check
            schema: {$ref: '#/components/schemas/Check'}
            example: {account: acme, entities: [alice], usage: {requests: 1, tokens: 1200}, reserve_ttl_ms: 60000}
          application/msgpack: *check
      responses:
        '200':
          description: Allowed or denied.
          content:
            application/json: &decision
              schema: {$ref: '#/components/schemas/Decision'}
              example:
                allowed: true
                code: ok
                reservation: rsv_…
                expires_at: '2026-11-22T10:01:00Z'
                remaining: {tokens: 8800}
                warnings: []
                index: 4711
            application/msgpack: *decision
        '410': &error {$ref: '#/components/responses/Error'}
        <<: &errors
          '400': *error
          '401': *error
          '403': *error
          '404': *error
          '408': *error
          '413': *error
          '429': *error
          '500': *error
          '503': *error

  /v1/checks:
    post:
      operationId: check-many
      tags: [checks]
      summary: Decide several calls in order
      description: |
        What an earlier check reserves is gone for the later ones. If one cannot be decided, its error is
        the response to all, and nothing stays reserved.

        With `independent`, unrelated callers can share the request. No check waits, and none fails another:
        a check that would wait or fail gets `null`. Send that check to `/v1/check`, for its decision or its error.
        A 4xx or a 503 means that no check was decided.
      parameters: [*checkID]
      requestBody:
        required: true
        content:
          application/json: &checks
            schema: {$ref: '#/components/schemas/Checks'}
            example: {checks: [{account: acme, entities: [alice]}, {account: acme, entities: [bob]}]}
          application/msgpack: *checks
      responses:
        '200':
          description: One decision for each, in the order of the checks.
          content:
            application/json: &decisions
              schema: {$ref: '#/components/schemas/Decisions'}
            application/msgpack: *decisions
        '410': *error
        <<: *errors

  /v1/quote:
    post:
      operationId: quote
      tags: [checks]
      summary: Price usage without deciding or charging anything
      requestBody:
        required: true
        content:
          application/json: &quoteRequest
            schema: {$ref: '#/components/schemas/QuoteRequest'}
            example: {model: gpt-4o, usage: {input_tokens: 800, output_tokens: 400}}
          application/msgpack: *quoteRequest
      responses:
        '200':
          description: The cost at the current prices.
          content:
            application/json: &quote
              schema: {$ref: '#/components/schemas/Quote'}
            application/msgpack: *quote
        <<: *errors

  /v1/ingest:
    post:
      operationId: ingest
      tags: [events]
      summary: Record what calls used, and settle their reservations
      description: |
        Usage is always recorded, even over a limit. An event counts once for each account and `id`, on any
        node, so after a timeout, a 429 or a 503 send the same events again.

        Malformed JSON or an unknown field fails the whole request with 400, and nothing is recorded.
        An event with a wrong value is rejected alone: read `rejected`.
      parameters:
        - name: ack
          in: query
          description: '`quorum` waits for the disks of a majority, `node` for the disk of this node, and under a concurrency limit up to half a second for a leader that it can reach.'
          schema: {type: string, enum: [quorum, node], default: quorum}
      requestBody:
        required: true
        content:
          application/json: &events
            schema: {$ref: '#/components/schemas/Events'}
            example:
              events:
                - {id: evt-1, account: acme, entities: [alice], model: gpt-4o, reservation: rsv_…, usage: {requests: 1, input_tokens: 800, output_tokens: 400}}
          application/msgpack: *events
      responses:
        '200':
          description: The events are on the disks of a majority.
          content:
            application/json: &ingested
              schema: {$ref: '#/components/schemas/IngestResult'}
              example: {accepted: 1, duplicates: 0, rejected: [], durability: quorum}
            application/msgpack: *ingested
        '202':
          description: The events are on this node's disk and will be replicated. This is the response with `ack=node`, or while the cluster has no leader.
          content:
            application/json: &spooled
              schema: {$ref: '#/components/schemas/IngestResult'}
            application/msgpack: *spooled
        <<: *errors

  /v1/reservations/{id}/extend:
    post:
      operationId: extend-reservation
      tags: [reservations]
      summary: Keep a reservation for longer, and optionally add to it
      description: It is safe to retry without `add`, or with `add` and a `step`.
      parameters:
        - name: id
          in: path
          required: true
          description: The `reservation` of the check's response.
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json: &extension
            schema: {$ref: '#/components/schemas/Extension'}
            example: {ttl_ms: 60000, add: {tokens: 512}, step: 1}
          application/msgpack: *extension
      responses:
        '200':
          description: The new expiry, or a denial if `add` does not fit. After a denial the reservation still holds what it held.
          content:
            application/json: &extended
              schema:
                anyOf:
                  - {$ref: '#/components/schemas/Extended'}
                  - {$ref: '#/components/schemas/Decision'}
              example: {allowed: true, expires_at: '2026-11-22T10:02:00Z'}
            application/msgpack: *extended
        '410': *error
        <<: *errors

  /v1/reservations/{id}/release:
    post:
      operationId: release-reservation
      tags: [reservations]
      summary: Free a reservation whose call was not made
      description: The request needs no body. It is safe to retry. Without a leader, or the node that made the reservation, the response is 503.
      parameters:
        - name: id
          in: path
          required: true
          description: The `reservation` of the check's response, or the `Bursar-Check` id of a check with the same token, on any node.
          schema: {type: string}
      responses:
        '200':
          description: The amounts that were freed.
          content:
            application/json: &released
              schema: {$ref: '#/components/schemas/Released'}
              example: {released: {tokens: 1200}}
            application/msgpack: *released
        '202':
          description: For the id of a check, a node has not confirmed the release yet. It is asked again for 5 minutes.
          content:
            application/json: *released
            application/msgpack: *released
        '410': *error
        <<: *errors

  /v1/authorize:
    get:
      operationId: authorize
      tags: [proxies]
      summary: Decide a request that a proxy describes in headers
      description: |
        This is a check for nginx's `auth_request`, Envoy's `ext_authz` and Traefik's `forwardAuth`. It takes
        any method, and any path below this one. The user's API key comes in `Authorization: Bearer` or
        `X-Api-Key`. The proxy must set or clear every `X-Bursar-` header, so that users cannot send their own.
      security:
        - proxyToken: []
      parameters:
        - {name: X-Api-Key, in: header, schema: {type: string}, description: 'The API key, if `Authorization` does not have it.'}
        - {name: X-Bursar-Usage, in: header, schema: {type: string}, description: 'Amounts, as `requests=1,tokens=1200`. Default: one request of unknown cost.'}
        - {name: X-Bursar-Model, in: header, schema: {type: string, maxLength: ${modelBytes}}, description: The model to be called.}
        - {name: X-Bursar-IP, in: header, schema: {type: string}, description: The user's IPv4 or IPv6 address.}
        - {name: X-Bursar-Member, in: header, schema: {type: string, maxLength: ${memberBytes}}, description: The person who makes the call.}
        - {name: X-Bursar-Subjects, in: header, schema: {type: string}, description: 'Subjects with percent-encoded values, as `end_user=u-17,task=42`.'}
        - name: X-Bursar-Charge
          in: header
          schema: {type: string}
          description: |
            `true` records the usage before the request passes. So does an id of ${minChargeIDBytes} to ${chargeIDBytes} bytes that
            the proxy makes for each request, and then a retry is not charged twice. Default: `false`.
        - {name: deny, in: query, schema: {type: string, enum: ['403']}, description: 'Use this status for every denial and error, as nginx needs.'}
        - {name: unavailable, in: query, schema: {type: string, enum: ['503']}, description: 'With `deny`, keep a 503, so that the proxy can ask another node.'}
      responses:
        '200':
          description: Allowed.
          headers:
            X-Bursar-Code: {schema: {type: string}, description: 'The code of the decision or error, in every response.'}
            X-Bursar-Status: {schema: {type: integer}, description: 'The status that it would have without `deny`, in every response.'}
            X-Bursar-Account: {schema: {type: string}, description: The key's account.}
            X-Bursar-Entity: {schema: {type: string}, description: The key's entity.}
            X-Bursar-Key: {schema: {type: string}, description: The key's id.}
            X-Bursar-Remaining: {schema: {type: string}, description: 'What remains, as `requests=99,tokens=8800`.'}
          content: &verdict
            application/json:
              schema: {$ref: '#/components/schemas/Decision'}
        '401':
          description: The API key is missing, unknown, revoked, expired or disabled, or the proxy's token is not valid.
          content: &verdictOrError
            <<: *verdict
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '402': {description: A budget is exceeded., content: *verdict}
        '403': {description: 'A policy, a frozen account or an archived entity denies the call, or the token has the wrong role.', content: *verdictOrError}
        '429': {description: 'A rate limit is reached, or the node is overloaded.', content: *verdictOrError}
        <<: *errors

  /healthz:
    get:
      operationId: get-health
      tags: [node]
      summary: Tell whether the process is up
      security: []
      responses:
        '200':
          description: It is up.
          content: &status
            application/json:
              schema: {$ref: '#/components/schemas/Status'}
        '429': *error

  /readyz:
    get:
      operationId: get-readiness
      tags: [node]
      summary: Tell a load balancer whether this node can decide
      security: []
      responses:
        '200':
          description: It can. Otherwise the response is a 503 that says why not.
          headers:
            ${timeHeader}: {schema: {type: integer, format: int64}, description: 'The node''s clock, in Unix milliseconds.'}
          content: *status
        '429': *error
        '503': *error

  /openapi.json:
    get:
      operationId: get-openapi
      tags: [node]
      summary: Get this API's OpenAPI document
      security: []
      responses:
        '200':
          description: The document, in OpenAPI 3.1.
          content:
            application/json:
              schema: {type: object}
        '429': *error
        '503': *error

components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: An access token (bt_…) of role service or root.}
    proxyToken: {type: apiKey, in: header, name: X-Bursar-Token, description: The proxy's access token of role service or root.}

  responses:
    Error:
      description: An error. Its `code` says which.
      headers:
        Retry-After: {schema: {type: integer}, description: 'Seconds to wait, with 429 and 503.'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}

  schemas:
    Check:
      type: object
      description: A call to be decided. It needs `key` or `entities`.
      additionalProperties: false
      anyOf: &caller
        - required: [key]
        - required: [entities]
      properties:
        account: &account {type: string, minLength: 1, maxLength: ${idBytes}, description: "The account's id. Default: that of the API key or of the token. So a token of all accounts needs it, unless `key` is an API key."}
        entities: &entities
          type: array
          minItems: 1
          maxItems: ${entities}
          items: {type: string, minLength: 1, maxLength: ${idBytes}}
          description: Ids of the entities that the call is for. Their budgets and those of all their ancestors apply. An unknown id counts as a child of the account.
        key: {type: string, minLength: 1, maxLength: ${keyBytes}, description: An API key (bk_…). It implies an account and an entity.}
        usage: {$ref: '#/components/schemas/Usage', description: 'What the call is expected to use. Default: one request of unknown cost, which needs something left in each hard budget for money, credits or tokens.'}
        model: &model {type: string, minLength: 1, maxLength: ${modelBytes}, description: 'The model. Unless `usage` has `usd`, the cost comes from its prices.'}
        alias: {type: string, minLength: 1, maxLength: ${modelBytes}, description: 'The name by which the caller has reached the model. Policies compare it with their `alias:NAME` items.'}
        provider: {type: string, minLength: 1, maxLength: ${idBytes}, description: 'The id of the provider that the call is sent to. Policies compare it with their lists of providers.'}
        tool: {type: string, minLength: 1, maxLength: ${modelBytes}, description: 'An MCP tool, as `SERVER/TOOL`. Policies check it by their lists of tools, and do not check the model. `SERVER/` alone asks for `tool_lists`. With one amount of 0 as its usage, the check meets no budget or rate limit.'}
        service_tier: &tier
          type: string
          enum: [standard, batch, flex, priority, fast, ultrafast]
          default: standard
          description: The provider's service tier. `fast` means `priority`.
        ip: {type: string, description: 'The user''s IPv4 or IPv6 address, for policies. Of up to 16 with commas between them, each must pass.'}
        member: &member {type: string, minLength: 1, maxLength: ${memberBytes}, description: 'The person who makes the call, usually an email address.'}
        subjects: {$ref: '#/components/schemas/Subjects'}
        reserve_ttl_ms:
          type: integer
          anyOf:
            - {minimum: 0, maximum: 0}
            - {minimum: ${minTTL}, maximum: ${ttl}}
          default: 0
          description: Reserve the usage for this long, from ${minTTL} to ${ttl} milliseconds. 0 reserves nothing. Over 60000, the check needs a leader.
        on_expiry: {$ref: '#/components/schemas/OnExpiry', description: It needs `reserve_ttl_ms`.}
        wait_ms:
          type: integer
          minimum: 0
          maximum: ${wait}
          default: ${defaultWait}
          description: How long the decision may take when it needs another node, which happens near a limit. After that the response is a 503. Below 350, a call at the very end of a budget may get that 503 in place of a refusal.
        explain: {type: boolean, default: false, description: 'Add `chain` to the response, with every matching budget.'}
        output_limit: {type: integer, format: int64, minimum: 0, maximum: 4294967296, description: 'The most output tokens of a call that cannot be stopped halfway. Unless its budgets are far from their limits, they reserve this many in place of `usage.output_tokens`. Rate limits and `on_expiry` count `usage`, and so does a growth until it exceeds this limit. It reserves nothing more under a strict policy or full reservations. Without `reserve_ttl_ms`, the check only asks whether the budgets could pay for this many if no other call ran: no rate limit counts it, and its refusal is not recorded.'}
        request_id: {type: string, minLength: 1, maxLength: ${idBytes}, description: 'Your own id of the call. If the check is refused, `bursar refusals --request-id` finds it. It need not be unique, and changes no decision.'}
        quiet: {type: boolean, default: false, description: 'The check only asks, as for a button or a benchmark. It raises no alert, its refusal is not listed, and no rate limit counts it. It cannot be combined with `reserve_ttl_ms`.'}
        repeated: {type: boolean, default: false, description: 'An earlier check has allowed this call, and you have released its reservation. Limits on requests do not count the call again. The new reservation counts in place of the released one for limits on tokens and dollars, concurrency limits and budgets.'}
        standing:
          type: string
          minLength: 1
          maxLength: ${idBytes}
          description: >-
            A unique name for a call that may begin at any time, or never, as the next response of a voice session. Other such checks learn not to
            wait for its reservation, until you extend that with `begun`. A refusal is not listed if a later check with the same name passes. It needs `reserve_ttl_ms`.
        parts: &parts
          type: array
          maxItems: ${parts}
          items: {$ref: '#/components/schemas/Part'}
          description: Further models or tools that are billed in the same call. Their usage is added.
        alternatives: &alternatives
          type: array
          maxItems: ${parts}
          items: {$ref: '#/components/schemas/Alternative'}
          description: Models that may serve instead of `model`, with the same usage. Policies check each, and the most expensive one counts.
        <<: &conditions
          price_as:
            type: array
            maxItems: ${priceNames}
            items: {type: string, minLength: 1, maxLength: ${modelBytes}}
            description: Names to look up in the price book, in order, before the model's own. It needs a model.
          price_factor:
            type: string
            pattern: '^[0-9]{1,4}(\.[0-9]{1,9})?$'
            description: A decimal above 0 and at most 1000 that multiplies every price, as `"0.85"`.
          speed: {type: string, minLength: 1, maxLength: ${conditionBytes}, description: 'A speed with its own price, as `fast`.'}
          region: {type: string, minLength: 1, maxLength: ${conditionBytes}, description: 'A region with its own price, as `us`.'}
          size: {type: string, minLength: 1, maxLength: ${conditionBytes}, description: 'An image''s size, as `1024x1024`.'}
          quality: {type: string, minLength: 1, maxLength: ${conditionBytes}, description: 'An image''s quality, as `hd`.'}

    Checks:
      type: object
      additionalProperties: false
      required: [checks]
      properties:
        checks: {type: array, minItems: 1, maxItems: ${checks}, items: {$ref: '#/components/schemas/Check'}}
        independent: {type: boolean, default: false, description: 'Decide each check only if this node can do so at once.'}
        ids:
          type: array
          maxItems: ${checks}
          items: {type: [string, 'null']}
          description: One entry for each check, in their order. An id is as in the header `Bursar-Check`, and releases only that check's reservation.

    Usage:
      type: object
      description: |
        Amounts by capability, as `{"requests":1,"input_tokens":800}`. Every capability must be built in or defined.
        If left out, `tokens` is `input_tokens` plus `output_tokens`. Write no fraction or exponent.
      maxProperties: ${capabilities}
      additionalProperties: {type: integer, format: int64, minimum: 0, maximum: ${amount}}

    Subjects:
      type: object
      description: |
        Values that budgets can count separately, as `{"end_user":"u-17"}`. A name has 1 to ${subjectNameBytes} lowercase letters,
        digits and underscores, and is not `member`. An `end_user` that is an email address counts whatever its case.
        A call has at most ${subjects} of them beside `bursar_tool`, in which a gateway names the coding tool.
      maxProperties: ${subjectsWithTool}
      additionalProperties: {type: string, minLength: 1, maxLength: ${subjectValueBytes}}

    OnExpiry:
      type: object
      description: If the reservation expires, its amounts are recorded as used. This covers a caller that crashes during the call.
      additionalProperties: false
      required: [event_id]
      properties:
        event_id: {type: string, minLength: 1, maxLength: ${idBytes}, description: 'The id of that event. Use the id that you will ingest, so that the call counts once.'}
        estimate: {type: string, pattern: '^[a-z0-9_]+=[0-9]+([,;][a-z0-9_]+=[0-9]+)+$', maxLength: 448, description: 'If the reservation is a worst case: what the call probably uses, as `input_tokens=1200,output_tokens=300`. Capabilities that are derived from cost are then charged by this usage, up to the reservation.'}

    Part:
      type: object
      description: A part of a call that has its own price.
      additionalProperties: false
      required: [usage]
      properties:
        model: &partModel {type: string, minLength: 1, maxLength: ${modelBytes}, description: 'Default: the call''s model.'}
        service_tier: *tier
        usage: {$ref: '#/components/schemas/Usage', description: At least one amount.}
        <<: *conditions

    Alternative:
      type: object
      description: Another way in which a call may be priced.
      additionalProperties: false
      properties:
        model: *partModel
        service_tier: *tier
        <<: *conditions

    Decision:
      type: object
      required: [allowed, code, index]
      properties:
        allowed: {type: boolean, description: Whether to make the call.}
        code: {$ref: '#/components/schemas/DecisionCode'}
        index: {type: integer, format: int64, description: The log index of the state that was decided on.}
        reservation: {type: string, description: 'The reservation''s id. Settle it with an event, or release it.'}
        expires_at: {type: string, format: date-time, description: When the reservation expires.}
        remaining:
          type: object
          additionalProperties: {type: integer, format: int64}
          description: If allowed, the least that remains in any matching budget, for each limited capability. For a backend token, only budgets within customers count.
        warnings: {type: array, items: {$ref: '#/components/schemas/Warning'}, description: 'The names that are unknown or foreign. If allowed, also the soft limits that are exceeded, and a hard limit that cannot count the call.'}
        denied_by: {$ref: '#/components/schemas/Denial', description: With `budget_exhausted` and `exceeds_limit`.}
        would_refuse: {$ref: '#/components/schemas/WouldRefuse', description: 'If allowed, what would have refused the call, were it not only observed.'}
        retry_after_ms: {type: integer, format: int64, description: 'If denied, when a retry may succeed.'}
        policy: {type: string, description: The policy that denied the call.}
        bound_to: {type: string, description: The entity or key through which that policy applies.}
        message: {type: string, description: 'Of a denial: the sentence that the gateway shows to a person. Its wording may change.'}
        detail: {type: string, description: 'The reason for the denial, for people.'}
        help: {type: string, description: "The account's own help text and link, with which `message` ends."}
        request_url: {type: string, description: Where the key's owner can request a raise.}
        fallback: {type: string, description: A model that a policy names to try instead.}
        holds: {type: string, enum: [full], description: A policy asks you to reserve the whole output limit.}
        strict: {type: boolean, description: "A strict policy applies: reserve the whole output limit, and lower it to what the budgets can pay. A refusal has it, too."}
        headroom: {type: integer, format: int64, description: 'If allowed with `on_expiry` or `output_limit`, and no limit is near: how many more such calls the budgets have left, up to 1,000. If the call ends within a minute, its event may be sent up to 200 ms later: a check that needs its amount waits for it, within its `wait_ms`.'}
        ample: {type: boolean, description: 'If allowed with `on_expiry`, the budgets have 1,000 such calls left: a larger reservation would refuse nobody.'}
        foreign: {type: boolean, description: 'The budget or policy that has refused belongs to a named entity outside the key''s own part of the tree. Show the key''s holder nothing of it.'}
        above_customer: {type: boolean, description: 'The budget or policy that has refused is above the call''s customer, so `message` does not name it. Show the customer nothing of it. For a backend token, it is also set for anything else outside customers, and `denied_by` then has no name, and 0 for the budget''s amounts.'}
        concurrency_limited: {type: boolean, description: The rate limit that has refused is a concurrency limit.}
        output_limit_reserved: {type: boolean, description: 'If allowed, the budgets have reserved `output_limit`, so they refuse no growth up to it.'}
        estimate_limited: {type: boolean, description: 'The rate limit that has refused counts estimates, such as tokens, so a settlement may make room before `retry_after_ms`.'}
        costly_reasoning: {type: boolean, description: 'If allowed, the output would cost more as reasoning. If the model may reason, reserve `reasoning_tokens`, too.'}
        priced: {type: boolean, description: 'If allowed, the price book has a price for all of the call''s usage.'}
        allow_unpriced: {type: boolean, description: A policy allows calls without a price under a hard dollar limit.}
        lists_providers: {type: boolean, description: "A policy allows or blocks providers, so send the call only to the one that the check has named."}
        limits_providers: {type: boolean, description: "Providers have budgets, so name the call's provider in the subject bursar_provider."}
        refuse_unpriced_tools: {type: boolean, description: A policy asks you to refuse requests that offer a hosted tool without a price.}
        guardrails: {type: array, items: {type: string}, description: The guardrails that the call's policies name. A gateway asks them.}
        observed_guardrails: {type: array, items: {type: string}, description: The guardrails that only observing policies name.}
        tool_lists:
          type: array
          items: {$ref: '#/components/schemas/ToolLists'}
          description: 'If `tool` is `SERVER/` alone, the lists of the policies that enforce some. A tool must pass each.'
        derived:
          type: object
          additionalProperties: {type: integer}
          description: The decimals of each capability that is derived from cost, and has a matching budget or is in the `usage` of an allowed call.
        other_credits:
          type: boolean
          description: The caller has credits, but `derived` is empty, as when only features have prices. In either case, show the caller no dollar amount.
        chain: {type: array, items: {$ref: '#/components/schemas/ChainRow'}, description: 'With `explain`, every matching budget.'}
        account: {type: string, description: 'With `explain`, the key''s account.'}
        key: {type: string, description: 'With `explain`, the key''s id.'}
        owner: {type: string, description: 'With `explain`, the email of the member who owns the key.'}

    WouldRefuse:
      type: object
      required: [code]
      properties:
        code: {$ref: '#/components/schemas/DecisionCode'}
        denied_by: {$ref: '#/components/schemas/Denial', description: With `budget_exhausted` and `exceeds_limit`.}
        message: {type: string, description: The sentence that the refusal would have had.}
        detail: {type: string, description: 'The reason, for people.'}
        policy: {type: string, description: The policy that would have refused the call.}
        bound_to: {type: string, description: The entity or key through which that policy applies.}
        foreign: {type: boolean, description: As in a refusal.}
        above_customer: {type: boolean, description: As in a refusal.}

    ToolLists:
      type: object
      properties:
        allow: {type: array, items: {type: string}, description: 'If there are any, only these tools pass. Case matters.'}
        block: {type: array, items: {type: string}, description: 'These tools do not pass, in any case.'}

    Decisions:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items:
            anyOf: [{$ref: '#/components/schemas/Decision'}, {type: 'null'}]
          description: With `independent`, `null` stands for a check that was not decided. Nothing of it was reserved, counted or listed.

    DecisionCode:
      type: string
      x-enumDescriptions:
        ok: Allowed.
        ungoverned: Allowed, because no budget matches.
        budget_exhausted: A hard limit has too little left. See `denied_by`.
        exceeds_limit: The amount is larger than the whole limit, so a retry will not help.
        rate_limited: A policy's rate or concurrency limit is reached. See `retry_after_ms`.
        model_blocked: A policy blocks the model.
        model_unpriced: The model has no price, a hard limit in dollars applies, and no policy allows such calls.
        tool_blocked: A policy blocks the tool.
        ip_blocked: A policy blocks the address.
        provider_blocked: A policy does not let the call be sent to this provider.
        tier_blocked: A policy forbids the premium service tier or speed that the call asks for.
        entity_blocked: A policy refuses names outside the key's own part of the tree.
        member_blocked: A policy blocks the member.
        key_unknown: There is no such API key.
        key_revoked: The key was revoked, or rotated and the overlap has ended.
        key_expired: The key has expired.
        key_disabled: The key is disabled, or the member who owns it is suspended or removed.
        account_frozen: The account is frozen.
        entity_archived: An entity of the call is archived.
        entity_unknown: The check has no key. A name differs only in case from an entity's id, or none of its entities exists and the account has `refuse_unknown_entities`.
        too_many_subjects: A default budget already tracks as many values of a subject as it may.

    Denial:
      type: object
      description: The budget that denied a call. With `budget_exhausted`, `used` + `reserved` + `requested` is more than `limit`.
      required: [entity, type, capability, scope, cadence, limit, used, reserved, requested, resets_at]
      properties:
        name: {type: string, description: The entity's name.}
        limit: {type: integer, format: int64, description: 'The limit, with `raised`.'}
        requested: {type: integer, format: int64, description: The amount that did not fit; 1 if the amount is unknown.}
        has_bookings: {type: boolean, description: "`used` includes vendors' bills or manual entries."}
        own: {type: integer, format: int64, description: 'If a reservation could not grow: the part of `reserved` that it holds itself.'}
        decimals: {type: integer, description: "Of the capability's amounts. Default: 0."}
        output_limits: {type: integer, format: int64, description: 'If a call is refused only because of reservations: the part of `reserved` that running calls hold at their `output_limit`. Most of it is usually free when they end. If a check without `on_expiry` would fit without that part, its `retry_after_ms` is a second.'}
        standing: {type: integer, format: int64, description: 'If a `standing` check is refused only because of reservations: the part of `reserved` that is known to be standing. Ask again if the call would fit beside that.'}
        credit_remaining: {type: integer, format: int64, description: 'Of a budget with credit grants: what is left of them, `reserved` included.'}
        overdraft: {type: integer, format: int64, description: 'Of a budget with credit grants: usage beyond them, which the next grant pays, unless it is overage of a plan.'}
        next_expiry: {$ref: '#/components/schemas/CreditEvent', description: 'The credits that expire next, unless they are spent first.'}
        next_renewal: {$ref: '#/components/schemas/CreditEvent', description: The credits that are granted next.}
        plan_paused: {type: boolean, description: "The customer's plan is paused, so its allowance is withheld."}
        <<: &budget
          entity: &entity {type: string, description: The entity that has the budget.}
          type: {type: string, description: The entity's type.}
          capability: &capability {type: string, description: What is limited.}
          scope: {type: array, items: {type: string}, description: Entities that a call must also have for the budget to apply.}
          cadence: {$ref: '#/components/schemas/Cadence'}
          raised: {type: integer, format: int64, description: The part of the limit that raises add.}
          used: &used {type: integer, format: int64, description: Usage in this period.}
          reserved: {type: integer, format: int64, description: 'Neither used nor available: reservations, events on their way to the ledger, and amounts in doubt.'}
          resets_at: {type: [string, 'null'], format: date-time, description: The end of the period; `null` if it has none.}
          models: {type: array, items: {type: string}, description: The budget counts only these models.}
          subject: {type: string, description: 'The budget is for this value of a subject, as `end_user:u-17`.'}
          default: {type: string, description: The default that the budget comes from.}
          unallocated: {type: boolean, description: The amounts are those of the unallocated rest of a budget that guarantees its allocations.}

    CreditEvent:
      type: object
      description: An amount of credits that will expire or be granted.
      required: [at, amount]
      properties:
        at: {type: string, format: date-time, description: When.}
        amount: {type: integer, format: int64, description: In the capability's smallest unit.}
        timezone: {type: string, description: "In which to show the time: the renewing grant's, or else the account's. Absent: UTC."}

    ChainRow:
      type: object
      description: A budget that matches a call. A plan has the cadence, limit and usage of its running period, and its `remaining` includes permitted overage.
      required: [entity, type, parent, capability, scope, cadence, enforcement, limit, used, reserved, remaining, period_start, resets_at, allowed]
      properties:
        parent: {type: [string, 'null'], description: The entity's parent; `null` for the account.}
        enforcement: {type: string, enum: [hard, soft], description: A soft limit warns and does not deny.}
        limit: {type: [integer, 'null'], format: int64, description: 'The limit, with `raised`; `null` if unlimited.'}
        remaining: {type: [integer, 'null'], format: int64, description: What is left; `null` if unlimited.}
        period_start: {type: string, format: date-time, description: The start of the period.}
        allowed: {type: boolean, description: Whether this budget allows the call.}
        <<: *budget

    Cadence:
      type: object
      description: When a budget resets.
      required: [every, timezone]
      properties:
        every: {type: string, enum: [minute, hour, day, week, month, quarter, year, never]}
        count: {type: integer, description: 'A period is so many of `every`. Without it, one.'}
        timezone: {type: string, description: An IANA time zone.}
        anchor: {type: string, format: date-time, description: 'A moment at which a period starts. Without it, periods follow the calendar.'}

    Warning:
      type: object
      required: [code, entity, capability, limit, used]
      properties:
        code: {$ref: '#/components/schemas/WarningCode'}
        entity: *entity
        capability: *capability
        limit: {type: integer, format: int64, description: The budget's limit.}
        used: *used

    WarningCode:
      type: string
      x-enumDescriptions:
        soft_limit_exceeded: A soft limit is exceeded.
        model_unpriced: The model, its service tier or its speed has no price, so this hard limit cannot count the call.
        entity_unknown: The check has no key and names an entity that does not exist, so at most a default's limit applies to that name. Each such name has a warning. `entity` is the name, `capability` is empty, and the amounts are 0.
        entity_foreign: The name in `entity` is outside the customer that pays for the call, and is not charged. The other fields are as for `entity_unknown`.

    QuoteRequest:
      type: object
      description: It needs a model and usage, of its own or in `parts`.
      additionalProperties: false
      anyOf:
        - required: [model, usage]
        - required: [model, raw_usage]
        - required: [parts]
      properties:
        model: *model
        usage: {$ref: '#/components/schemas/Usage'}
        raw_usage: {type: object, description: 'As in an event. A cost that it states is the quote.'}
        service_tier: {type: string, minLength: 1, maxLength: ${conditionBytes}, description: 'As in a check, but an unknown tier is reported in `unpriced`.'}
        parts: *parts
        alternatives: *alternatives
        <<: *conditions

    Quote:
      type: object
      required: [usd, priced, price_version]
      properties:
        usd: {type: integer, format: int64, description: 'The cost, in billionths of a dollar.'}
        costly_reasoning: {type: boolean, description: The output would cost more as reasoning.}
        priced: {type: boolean, description: False if the model or some of the usage has no price.}
        price_version: {type: integer, format: int64, description: The version of the price book.}
        price_model: {type: string, description: The entry of the price book that was used.}
        unpriced: {type: string, enum: [model, service_tier, speed, region, usage], description: The first kind of thing without a price.}
        unpriced_model: {type: string, description: The model that lacks the price.}
        unpriced_name: {type: string, description: 'The tier, speed, region or capability that lacks it.'}

    Events:
      type: object
      additionalProperties: false
      required: [events]
      properties:
        events: {type: array, minItems: 1, maxItems: ${events}, items: {$ref: '#/components/schemas/Event'}}

    Event:
      type: object
      description: What one call used. It needs `key` or `entities`.
      additionalProperties: false
      required: [id]
      anyOf: *caller
      properties:
        id: {type: string, minLength: 1, maxLength: ${idBytes}, description: 'Your id for the event, unique in its account. The same id with the same content is a duplicate.'}
        account: *account
        entities: *entities
        key: {type: string, description: 'An API key (bk_…), or its id (key_…) in the event''s account.'}
        usage: {$ref: '#/components/schemas/Usage', description: 'What the call used. Default: one request.'}
        raw_usage:
          type: object
          description: A response's usage object from OpenAI, a compatible server, Anthropic, Google, Bedrock's Converse, LangChain or the AI SDK, with names in snake, camel or Pascal case. It is counted as the gateway counts it, as one request. An amount in `usage` is added, and wins over the same metric here. A tier, speed or region that it reports wins over the event's, unless it is the standard one. An unknown field makes the cost uncertain.
        already_charged: {$ref: '#/components/schemas/EarlierReport'}
        model: *model
        service_tier: *tier
        member: *member
        subjects: {$ref: '#/components/schemas/Subjects'}
        at: {type: string, format: date-time, description: 'When the call was made: at most ${pastDays} days ago and ${futureMinutes} minutes ahead. Default: when the event arrives.'}
        reservation:
          type: string
          minLength: 1
          maxLength: ${idBytes}
          description: The reservation to settle. The usage is charged and the rest is freed. If it has expired, the usage is still charged. With `/part` after the id, the event is charged to the reservation's budgets and periods, and the reservation keeps all that it holds.
        metadata:
          type: object
          maxProperties: ${metadataPairs}
          additionalProperties: {type: string}
          description: Kept in the ledger. Keys and values have at most ${metadataBytes} bytes together.
        basis:
          type: string
          enum: [told, counted, held]
          default: told
          description: 'How the usage is known: reported by the provider (`told`), estimated (`counted`), or as reserved (`held`).'
        parts: *parts
        served_model: {type: string, minLength: 1, maxLength: ${modelBytes}, description: 'The model that the provider says it ran. If it has a price, that price is used.'}
        cost_stated: {type: boolean, default: false, description: '`usage.usd` is the cost of the whole call as the provider reported it.'}
        uncertain:
          type: array
          maxItems: ${uncertain}
          items: {type: string, minLength: 1, maxLength: ${providerNameBytes}}
          description: Reasons why the cost may be wrong, as `usage.foo` for a field that you do not understand.
        provider_usage:
          type: object
          maxProperties: ${providerUsage}
          additionalProperties: {type: [number, string]}
          description: The numbers of the provider's usage object, by path, as `details.cached_tokens`. A string may hold a number. They are kept if the cost is uncertain.
        <<: *conditions

    IngestResult:
      type: object
      required: [accepted, duplicates, rejected, durability]
      properties:
        accepted: {type: integer, description: Events that were new.}
        duplicates: {type: integer, description: Events that were already recorded.}
        rejected: {type: array, items: {$ref: '#/components/schemas/Rejection'}, description: Events that were not recorded. A retry does not help.}
        warnings: {type: array, items: {$ref: '#/components/schemas/EventWarning'}, description: New events with a name that was not charged.}
        durability: {type: string, enum: [quorum, node], description: '`quorum` with 200, `node` with 202.'}

    EventWarning:
      type: object
      required: [id, code, entity]
      properties:
        id: {type: string, description: The event's id.}
        code: {$ref: '#/components/schemas/WarningCode', description: Always `entity_foreign`.}
        entity: {type: string, description: The event's first such name.}

    Rejection:
      type: object
      required: [index, id, code, detail]
      properties:
        index: {type: integer, description: 'The event''s position in the request, from 0.'}
        id: {type: string, description: The event's id.}
        code: {$ref: '#/components/schemas/RejectionCode'}
        detail: {type: string, description: 'What is wrong, for people.'}

    EarlierReport:
      type: object
      description: What another event has charged for the same call. This event is charged only the amounts and parts beyond that.
      additionalProperties: false
      properties:
        usage: {$ref: '#/components/schemas/Usage'}
        raw_usage: {type: object, description: As in an event.}
        parts: *parts

    RejectionCode:
      type: string
      x-enumDescriptions:
        id_conflict: The id was used before for an event with other content.
        key_unknown: There is no such API key.
        account_unknown: There is no such account.
        capability_unknown: A capability is not defined.
        usage_unknown: '`raw_usage` is not a usage object of a known form, or has no valid amounts.'
        invalid_id: '`id` is missing or not valid.'
        invalid_account: '`account` is missing or not valid.'
        invalid_entities: '`entities` is missing or not valid.'
        invalid_usage: '`usage` is not an object, or has too many capabilities.'
        invalid_amount: An amount is negative, too large or not an integer.
        invalid_time: '`at` is not a time, is out of range, or lies in a period that retention has dropped.'
        invalid_model: '`model` is not valid, or is missing where a price needs it.'
        invalid_service_tier: '`service_tier` is not known.'
        invalid_basis: '`basis` is not known.'
        invalid_member: '`member` is not valid.'
        invalid_subjects: '`subjects` is not valid.'
        invalid_reservation: '`reservation` is not valid.'
        invalid_metadata: '`metadata` is not valid, or too large.'
        invalid_parts: '`parts` is not valid.'
        invalid_billing: Another field that affects the price is not valid.

    Extension:
      type: object
      additionalProperties: false
      required: [ttl_ms]
      properties:
        ttl_ms: {type: integer, minimum: ${minTTL}, maximum: ${ttl}, description: Keep the reservation for this long from now. It never expires earlier than it would have.}
        add: {$ref: '#/components/schemas/Usage', description: 'Amounts to reserve in addition, at least one. They are decided like a check.'}
        remove: {$ref: '#/components/schemas/Usage', description: 'Amounts to give back, which the call will not use. It needs `step`, and does not go with an addition.'}
        estimate: {type: string, pattern: '^[a-z0-9_]+=[0-9]+([,;][a-z0-9_]+=[0-9]+)+$', maxLength: 448, description: 'Replaces `on_expiry.estimate`. A reservation that grows without this field loses its estimate.'}
        begun: {type: boolean, default: false, description: The call of a `standing` reservation has begun. This counts as an addition of nothing.}
        wait_ms: {type: integer, minimum: 0, maximum: 10000, default: 1000, description: How long the change may take where it needs the leader.}
        step:
          type: integer
          minimum: 1
          maximum: ${step}
          description: Number your additions 1, 2, 3 and so on. One whose number is not above the last allowed one adds nothing, which makes a retry safe.
        as: {$ref: '#/components/schemas/Alternative', description: Price the reservation this way from here on.}
        parts:
          <<: *parts
          description: Replace the parts of the check, as when a further model runs once more. The reservation grows by what they cost more.

    Extended:
      type: object
      required: [expires_at]
      properties:
        expires_at: {type: string, format: date-time, description: When the reservation expires.}
        headroom: {type: integer, format: int64, description: 'After a growth, in place of that of the check.'}
        ample: {type: boolean, description: 'After a request for time alone, of a reservation with `on_expiry`: none of its budgets is near its limit.'}
        allowed: {type: boolean, description: 'True, if the request added to the reservation.'}
        remaining: {type: object, additionalProperties: {type: integer, format: int64}, description: 'After an addition, the least that remains in any matching budget, for each limited capability.'}

    Released:
      type: object
      required: [released]
      properties:
        released: {type: object, additionalProperties: {type: integer, format: int64}, description: Amounts by capability.}

    Status:
      type: object
      required: [status]
      properties:
        status: {type: string, enum: [ok]}

    Problem:
      type: object
      description: An error, as in RFC 9457.
      required: [type, title, status, code, detail]
      properties:
        type: {type: string, description: Always `about:blank`.}
        title: {type: string, description: The name of the status.}
        status: {type: integer, description: The HTTP status.}
        code: {$ref: '#/components/schemas/ErrorCode'}
        detail: {type: string, description: 'What is wrong, for people.'}
        reason: {type: string, description: 'With some `unavailable`: `no_leader` if the node hears no leader, `stale` if it has heard none for 10 s, `timeout` if the cluster did not decide within `wait_ms`, or `lease_unreachable` if the rest of a budget is with a node that is down. With `not_found`: `account_unknown`. More may be added.'}
        errors: {type: array, maxItems: ${problems}, items: {$ref: '#/components/schemas/FieldError'}, description: 'With `invalid_request`, the wrong fields.'}

    FieldError:
      type: object
      required: [field, message]
      properties:
        field: {type: string, description: 'Its path, as `checks[2].usage.tokens`.'}
        message: {type: string, description: What is wrong with it.}

    ErrorCode:
      type: string
      x-enumDescriptions:
        invalid_request: '400: The request is malformed, or a field is wrong. See `errors`.'
        unauthorized: '401: The token is missing, unknown or expired.'
        forbidden: '403: The token''s role does not open the data plane.'
        not_found: '404: There is no such path or account, or the token does not cover the account.'
        reservation_unknown: '404: There is no such reservation.'
        method_not_allowed: '405: The path takes another method. See `Allow`.'
        request_timeout: '408: The request did not arrive within ${readSeconds} seconds.'
        reservation_expired: '410: The reservation has expired, or was settled or released.'
        too_large: '413: The body is too large.'
        overloaded: '429: The node is busy. Retry after `Retry-After`, or on another node.'
        internal: '500: An unexpected error. The node''s log has it.'
        unavailable: '503: The node cannot reach the cluster, or could not decide in time. This is not a denial: retry on another node.'
