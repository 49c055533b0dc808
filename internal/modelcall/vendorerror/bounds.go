package vendorerror

import "strconv"

// maxTokens bounds a number that a provider states, so that no sum of them overflows.
const maxTokens = 1 << 32

// tokens returns the number that digits spell, or 0.
func tokens(digits string) int64 {
	n, _ := strconv.ParseUint(digits, 10, 64) // too many digits give the largest
	return int64(min(n, maxTokens))
}

// passesLater is a refusal that waiting cures. A lower limit would turn it into a response that is cut short.
var passesLater = Reading{Cause: RateLimited}

func statedMaximum(_ Response, groups []string) Reading {
	return Reading{Cause: LimitTooLarge, MaxOutput: tokens(groups[1])}
}

func statedWindow(_ Response, groups []string) Reading {
	return Reading{Cause: LimitTooLarge, Window: tokens(groups[1])}
}

func statedCredit(r Response, groups []string) Reading {
	affordable := tokens(groups[1])
	if affordable >= r.Added.Tokens { // so the limit is not the cause
		return Reading{Cause: OutOfCredit}
	}
	return Reading{Cause: LimitOverCredit, Excess: r.Added.Tokens - affordable}
}

// totalPerMinute reads an allowance for prompts and output together.
func totalPerMinute(_ Response, groups []string) Reading {
	allowed, requested := tokens(groups[1]), tokens(groups[2])
	if requested <= allowed {
		return passesLater
	}
	return Reading{Cause: LimitTooLarge, Window: allowed, Excess: requested - allowed}
}

// outputPerMinute reads an allowance for output alone. What Groq calls requested need not be the request's limit,
// so it gives no excess.
func outputPerMinute(r Response, groups []string) Reading {
	allowed, requested := tokens(groups[1]), tokens(groups[2])
	if min(requested, r.Added.Tokens) <= allowed {
		return passesLater
	}
	return Reading{Cause: LimitTooLarge, MaxOutput: allowed}
}

const (
	// cerebrasAllowance is the header with the plan's tokens a minute, against which the prompt and the whole output
	// limit count: https://inference-docs.cerebras.ai/support/rate-limits
	cerebrasAllowance = "X-Ratelimit-Limit-Tokens-Minute"

	// cerebrasUsualLimit is the output limit that avoids needless refusals: https://github.com/cline/cline/pull/7881
	cerebrasUsualLimit = 16_384
)

// unstatedPerMinute reads Cerebras's refusal, whose words are the same for a spent minute and for a request that no
// minute can hold. Its header tells them apart. Without that, one lower limit is tried that still holds a long answer.
func unstatedPerMinute(r Response, _ []string) Reading {
	allowed := tokens(r.Header.Get(cerebrasAllowance))
	if allowed == 0 && r.Added.Tokens > cerebrasUsualLimit {
		return Reading{Cause: LimitTooLarge, MaxOutput: cerebrasUsualLimit}
	}
	forOutput := allowed - r.Added.Prompt
	if forOutput <= 0 { // no lower limit is known to help
		return passesLater
	}
	margin := min(allowed/10, forOutput/2) // the provider's estimate of the prompt may be above ours
	if r.Added.Tokens > forOutput-margin {
		return Reading{Cause: LimitTooLarge, Window: allowed - margin}
	}
	return passesLater
}
