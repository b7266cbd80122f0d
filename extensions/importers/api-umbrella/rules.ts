import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { printPattern } from '../parts/regex-language.ts'
import { parsePattern } from './pattern.ts'
import { combineProtections, covers, type Protection } from './protection.ts'
import { fitBelow } from './rest-of-path.ts'
import type { Settings } from './settings.ts'

/** A rule for single paths (`sub_settings`), with everything that it inherits. */
export type Rule = {
  /** Null: every method. */
  readonly method: string | null
  readonly expression: string
  readonly settings: Settings
  readonly protection: Protection
}

/** A rule as a route below a prefix. */
export type PlannedRule = Pick<Rule, 'method' | 'settings'> & {
  /** Index of the rule. */
  readonly at: number
  /** The expression for what follows the prefix, ignoring case. Empty: everything. */
  readonly rest: string
  /** Null: no plugin can express it, so the path must stay closed. */
  readonly protection: Protection | null
}

export type RulePlan = {
  /** In order of precedence. */
  readonly routes: readonly PlannedRule[]
  /** Protective rules that may also match because of the query, which no route can express. They affect all later routes. */
  readonly byQuery: readonly number[]
  readonly losses: readonly {
    readonly at: number
    readonly kind: 'lost' | 'changed'
    readonly text: string
  }[]
}

/**
 * Converts the rules of a backend to routes below one of its prefixes. The first matching rule wins. A rule that no route can express
 * is omitted if it only relaxes access. If it restricts access, its route is stricter than the rule.
 */
export function planRules(
  rules: readonly Rule[],
  base: Protection,
  backendPrefix: string,
): RulePlan {
  const routes: PlannedRule[] = []
  const byQuery: number[] = []
  const losses: RulePlan['losses'][number][] = []
  // Iterate backwards, so that each rule knows which later rules its requests would fall through to.
  for (const [at, rule] of [...rules.entries()].reverse()) {
    const fit = classifyFit(rule.expression, backendPrefix)
    if (fit.rest === null && fit.isTight) continue
    const { rest } = fit
    const others = routes.filter((other) => rest === null || !areApart(other, { ...rule, rest }))
    const behind = [base, ...others.map(({ protection }) => protection)]
    const isOpening = behind.every((other) => other === null || covers(other, rule.protection))
    const { method, settings } = rule
    if (!fit.isTight && !isOpening) byQuery.unshift(at)
    if (fit.rest === null) {
      if (isOpening) losses.push({ at, kind: 'lost', text: LOST_BY_QUERY })
      continue
    }
    if (fit.isSure) {
      routes.unshift({ at, method, settings, rest: fit.rest, protection: rule.protection })
    } else if (isOpening) {
      losses.push({ at, kind: 'lost', text: fit.isParsed ? LOST_END : LOST_LOOKAHEAD })
    } else {
      const protection = behind.reduce<Protection | null>(
        (all, other) => all && other && combineProtections(all, other),
        rule.protection,
      )
      routes.unshift({ at, method, settings, rest: fit.rest, protection })
      losses.push({ at, kind: 'changed', text: fit.isParsed ? MORE_END : MORE_LOOKAHEAD })
    }
  }
  return { routes, byQuery, losses: losses.reverse() }
}

const LOST_END =
  'the rule matches only requests without a query, which no route can express; its paths get the same protection as the others'
const LOST_BY_QUERY =
  'the rule matches on the query, which no route can express; these requests get the same protection as the others'
const LOST_LOOKAHEAD =
  'RE2 does not support this expression; the paths get the same protection as the others'
const MORE_END = 'the rule now also protects requests with a query'
const MORE_LOOKAHEAD =
  'RE2 does not support this expression; the rule now protects everything below its literal prefix'

type RuleShape = Pick<PlannedRule, 'method' | 'rest'>

/** Whether no request can match both rules. */
export function areApart(a: RuleShape, b: RuleShape): boolean {
  if (a.method !== null && b.method !== null && a.method !== b.method) return true
  const [ours, theirs] = [literalPrefix(a.rest), literalPrefix(b.rest)]
  return !ours.startsWith(theirs) && !theirs.startsWith(ours)
}

/** The literal prefix of an expression, in lower case. */
export function literalPrefix(rest: string): string {
  if (rest.includes('|')) return ''
  return (/^(?:[^\\()[\]{}.*+?^$|](?![*+?{]))*/.exec(rest)?.[0] ?? '').toLowerCase()
}

/** Like `Fit`, with the rest as an expression. Null: no path matches on its own. */
type RuleFit = {
  readonly rest: string | null
  readonly isSure: boolean
  readonly isTight: boolean
  /** Whether the expression can be written without lookaheads and similar constructs. */
  readonly isParsed: boolean
}

function classifyFit(expression: string, prefix: string): RuleFit {
  const parsed = parsePattern(expression)
  if (parsed.pattern === null) {
    const { before } = parsed
    const [a, b] = [before.toLowerCase(), prefix.toLowerCase()]
    const isBelow = a.startsWith(b)
    if (!isBelow && !b.startsWith(a)) {
      return { rest: null, isSure: true, isTight: true, isParsed: false }
    }
    const rest = isBelow ? quoteRegex(before.slice(prefix.length)) : ''
    return { rest, isSure: false, isTight: true, isParsed: false }
  }
  const { rest, ...fit } = fitBelow(parsed.pattern, prefix)
  return { ...fit, rest: rest.type === 'never' ? null : printPattern(rest), isParsed: true }
}
