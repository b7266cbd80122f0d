import { below, parseExpression, type Expression } from '../parts/expression.ts'
import type { Directive } from './read/parse.ts'
import { closest, nestScope, type Scope } from './read/scope.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { beginning, splitOrigin, type Address } from './address.ts'
import { UnsupportedError } from './conditions.ts'
import {
  expand,
  isEqual,
  scriptPattern,
  constantText,
  type Evaluation,
  type Value,
} from './values.ts'

/** The paths for which some directives run. */
export type Region =
  | {
      readonly type: 'exact' | 'below'
      readonly text: string
      /** The location's prefix, if a search reached it with a longer one. */
      readonly location?: string
    }
  | { readonly type: 'matching'; readonly expression: Expression }

/** What the directives of the rewrite module decide. */
export type Decision =
  | {
      readonly type: 'return'
      readonly status: number
      readonly text: Value | null
      readonly captured: Expression | null
      readonly scope: Scope
      readonly place: string
    }
  | {
      readonly type: 'redirect'
      readonly status: 301 | 302
      /** `https://a.example`, or empty for the host that the client called. */
      readonly origin: Value
      readonly address: Address
      readonly scope: Scope
      readonly place: string
    }
  /** Find a location for the new address. */
  | { readonly type: 'search'; readonly address: Address; readonly place: string }
  /** The content handler of the scope serves the request. */
  | {
      readonly type: 'serve'
      readonly address: Address | null
      /** The URL matched this location, so `proxy_pass` may still replace its prefix. */
      readonly isFound: boolean
      readonly captured: Expression | null
      readonly scope: Scope
    }

type State = {
  readonly run: Evaluation
  readonly region: Region
  address: Address | null
  captured: Expression | null
  scope: Scope
}

/** `break` in a script, or what it decided. */
type ScriptResult = Decision | 'break'

/** Runs `set`, `if`, `rewrite`, `return` and `break` of a block, as nginx does before it checks access. */
export function runScript(
  scope: Scope,
  region: Region,
  run: Evaluation,
  before: Address | null = null,
): Decision {
  const captured = region.type === 'matching' ? region.expression : null
  const state: State = { run, region, address: before, captured, scope }
  const ended = runBlock(scope.directives, state)
  if (ended !== null && ended !== 'break') return ended
  const { address } = state
  if (ended === null && address !== null && address !== before) {
    return {
      type: 'search',
      address,
      place: scope.directives.find(({ name }) => name === 'rewrite')?.place ?? '',
    }
  }
  const isFound = address !== null && address === before
  return { type: 'serve', address, isFound, captured: state.captured, scope: state.scope }
}

function runBlock(directives: readonly Directive[], state: State): ScriptResult | null {
  for (const directive of directives) {
    const ended = runOne(directive, state)
    if (ended !== null) return ended
  }
  return null
}

function runOne(directive: Directive, state: State): ScriptResult | null {
  const { args, block, name, place } = directive
  const { run } = state
  switch (name) {
    case 'set':
      run.variables.set((args[0] ?? '').replace(/^\$/, ''), expand(args[1] ?? '', run, place))
      return null
    case 'break':
      return 'break'
    case 'return':
      return returned(directive, state)
    case 'rewrite':
      return rewritten(directive, state)
    case 'if':
      reportQueryCheck(directive, state.run)
      if (!isMet(directive, state)) return null
      state.scope = nestScope(state.scope, block)
      return runBlock(block ?? [], state)
    default:
      return null
  }
}

/** Routes cannot compare query parameters exactly as nginx does, which matters where the result is a refusal. */
function reportQueryCheck({ args, block, place }: Directive, { remarks }: Evaluation): void {
  const refuses = block?.some((each) => each.name === 'return' && Number(each.args[0]) >= 400)
  if (refuses !== true || !args.join().includes('$arg_')) return
  remarks.changed(
    place,
    'nginx ignores the case of the parameter name, and reads its first value. The route compares the exact name, and any value',
  )
}

function returned({ args, place }: Directive, { address, captured, run, scope }: State): Decision {
  const [first = '', text] = args
  const isStatus = /^\d+$/.test(first)
  const body = isStatus ? text : first
  if (address !== null && /\$\{?(?:(?:document_)?uri|args|query_string)\b/.test(body ?? ''))
    throw new UnsupportedError(
      place,
      'uses an address that was rewritten before. Redirect with the rewrite itself',
    )
  return {
    type: 'return',
    status: isStatus ? Number(first) : 302,
    text: body === undefined ? null : expand(body, run, place),
    captured,
    scope,
    place,
  }
}

function rewritten({ args, place }: Directive, state: State): ScriptResult | null {
  const [source = '', to = '', flag] = args
  const expression = parseExpression(source, false)
  if (!matchesPath(expression, state, place)) return null
  const { address: before, region, run, scope } = state
  for (const name of run.variables.keys()) if (/^\d$/.test(name)) run.variables.delete(name)
  // A replacement without groups of its own may use those of the location, by name or through `set`.
  const hasOwnGroups =
    /\$\{?\d/.test(to) || expression.groups.some((name) => name !== null && to.includes(name))
  const isOfEarlier =
    !hasOwnGroups &&
    before === null &&
    state.captured !== null &&
    hasGroups(expand(to, run, place), state.captured)
  const earlier = isOfEarlier ? state.captured : null
  if (!isOfEarlier) capture(expression, state)
  const isKnown = before !== null || region.type === 'exact'
  const isRedirect =
    /^(?:https?|\$scheme):\/\//.test(to) || flag === 'redirect' || flag === 'permanent'
  if (before !== null && /\$(?:document_)?uri\b/.test(to)) {
    throw new UnsupportedError(place, 'rewrites a path that was rewritten before')
  }
  const written = isRedirect && !isKnown ? withOwnPath(source, to) : to
  const target = isKnown ? filledIn(written, expression, state, place) : written
  const { origin, rest } = splitOrigin(target)
  const question = rest.indexOf('?')
  const path = question < 0 ? rest : rest.slice(0, question)
  const query = expand(question < 0 ? '' : rest.slice(question + 1).replace(/\?$/, ''), run, place)
  const dropsQuery = rest.endsWith('?')
  const older = dropsQuery ? [] : (before?.query ?? [])
  const address: Address = {
    from: earlier ?? (isKnown ? (before?.from ?? null) : expression),
    path: expand(path, run, place),
    query: [...query, ...(query.length > 0 && older.length > 0 ? ['&'] : []), ...older],
    keepsQuery: !dropsQuery && before?.keepsQuery !== false,
  }
  run.stale.add('uri')
  if (question >= 0) run.stale.add('arg')
  if (isRedirect) {
    const status = flag === 'permanent' ? 301 : 302
    return { type: 'redirect', status, origin: expand(origin, run, place), address, scope, place }
  }
  state.address = address
  if (flag === 'last') return { type: 'search', address, place }
  return flag === 'break' ? 'break' : null
}

function hasGroups(value: Value, { groups }: Expression): boolean {
  return value.some(
    (part) =>
      typeof part === 'object' && (/^\d$/.test(part.variable) || groups.includes(part.variable)),
  )
}

/** From now on, `$1` refers to this expression. */
function capture(expression: Expression, state: State): void {
  if (state.captured?.source !== expression.source) forgetGroups(state.run.variables)
  state.captured = expression
}

/** Variables that `set` has filled with `$1` become unknown, so that they never get the group of a later expression. */
export function forgetGroups(variables: Evaluation['variables']): void {
  for (const [variable, value] of variables) {
    if (value.some((part) => typeof part === 'object' && /^\d$/.test(part.variable)))
      variables.set(variable, [{ variable }])
  }
}

/** Replaces a group that captures the whole path with `$uri`. */
function withOwnPath(source: string, to: string): string {
  const slash = /^\^?(\/?)\(\.\*\)\$?$/.exec(source)?.[1]
  return slash === undefined ? to : to.replace(new RegExp(`${slash}\\$1(?=\\?|$)`), '$uri')
}

/** The replacement for a path that is known already, or one whose groups are those of an earlier expression. */
function filledIn(to: string, expression: Expression, state: State, place: string): string {
  const { address, region, run } = state
  const path =
    address === null
      ? region.type === 'exact'
        ? region.text
        : null
      : constantText(address.path, run.known)
  if (path === null) {
    if (/\$\d/.test(to))
      throw new UnsupportedError(place, 'rewrites a path that was rewritten before')
    return to
  }
  const groups = scriptPattern(expression, place).exec(path) ?? []
  return to.replaceAll(/\$(\d)/g, (_, group: string) => groups[Number(group)] ?? '')
}

/** Whether an expression matches the current path. Branches if that depends on the request. */
function matchesPath(
  expression: Expression,
  { address, region, run }: State,
  place: string,
): boolean {
  if (!expression.isExact)
    throw new UnsupportedError(place, 'has an expression that RE2 does not support')
  if (address !== null) {
    const path = constantText(address.path, run.known)
    if (path !== null) return scriptPattern(expression, place).test(path)
    const found = below(expression, beginning(address.path)).takes
    if (found === 'some')
      throw new UnsupportedError(place, 'compares a path that was rewritten before')
    return found === 'all'
  }
  if (region.type === 'exact') return scriptPattern(expression, place).test(region.text)
  if (region.type === 'matching' && region.expression.source === expression.source) return true
  const found = region.type === 'below' ? below(expression, region.text || '/').takes : 'some'
  if (found !== 'some') return found === 'all'
  return run.choose(`path ${expression.source}`, [{ path: expression }, {}]) === 0
}

/** Whether the condition of an `if` is met. */
function isMet({ args, block, place }: Directive, state: State): boolean {
  const words = args.map((word, at) => {
    const text = at === 0 ? word.replace(/^\(\s*/, '') : word
    return at === args.length - 1 ? text.replace(/\s*\)$/, '') : text
  })
  const [subject = '', operator, text = ''] = words.filter(
    (word, at) => word !== '' || (at > 1 && at < 3),
  )
  const { run } = state
  if (/^!?-[fdex]$/.test(subject)) {
    run.remarks.changed(
      place,
      'Raftway does not check for files, and acts as if this one did not exist',
    )
    return subject.startsWith('!')
  }
  if (subject === '$invalid_referer')
    run.variables.set('invalid_referer', isInvalidReferer(state.scope, run) ? ['1'] : [])
  const value = expand(subject, run, place)
  const isCertificateCheck =
    subject === '$ssl_client_verify' && operator === '!=' && text === 'SUCCESS' && isRefusal(block)
  if (isCertificateCheck && constantText(value, run.known) === null) {
    run.needsCertificate = true
    run.variables.set('ssl_client_verify', ['SUCCESS'])
    return false
  }
  if (operator === undefined) return isEqual(value, { type: 'true' }, run, place)
  const isNot = operator.startsWith('!')
  if (operator === '=' || operator === '!=') {
    const wanted = constantText(expand(text, run, place), run.known)
    if (wanted === null) throw new UnsupportedError(place, 'compares two values of a request')
    return isEqual(value, { type: 'is', text: wanted, ignoresCase: false }, run, place) !== isNot
  }
  const expression = parseExpression(text, operator.endsWith('*'))
  const isPath =
    value.length === 1 &&
    typeof value[0] === 'object' &&
    ['uri', 'document_uri'].includes(value[0].variable)
  if (isPath) {
    const isTaken = matchesPath(expression, state, place)
    if (isTaken && expression.groups.length > 0) capture(expression, state)
    return isTaken !== isNot
  }
  const known = constantText(value, run.known)
  if (known !== null) keepGroups(scriptPattern(expression, place).exec(known), run)
  return isEqual(value, { type: 'matches', expression }, run, place) !== isNot
}

function isRefusal(block: Directive['block']): boolean {
  return (block ?? []).some(({ args, name }) => name === 'return' && Number(args[0]) >= 400)
}

/** The groups of a match in a known text are variables, until the next `rewrite` matches. */
function keepGroups(found: RegExpExecArray | null, { variables }: Evaluation): void {
  for (const [at, text] of found?.entries() ?? []) variables.set(String(at), text ? [text] : [])
  for (const [name, text] of Object.entries(found?.groups ?? {}))
    variables.set(name, text ? [text] : [])
}

const SCHEME = '^(?i:https?)://'

/**
 * Returns the value of `$invalid_referer`. It becomes conditions on the header: the plugin `referer-allow` also accepts `Origin`,
 * and has no equivalent of `blocked`.
 */
function isInvalidReferer(scope: Scope, run: Evaluation): boolean {
  const directives = closest(scope, 'valid_referers')
  const [first] = directives
  if (first === undefined) return false
  const names = directives
    .flatMap(({ args }) => args)
    .flatMap((name) =>
      name === 'server_names' ? closest(scope, 'server_name').flatMap(({ args }) => args) : name,
    )
  const patterns = names
    .filter((name) => name !== 'none' && name !== 'blocked')
    .map((name) => buildPattern(name, first.place))
  const listed = patterns.length === 0 ? [] : [{ regex: `${SCHEME}(?:${patterns.join('|')})` }]
  const responses = [
    ...listed.map((referer) => ({ referer, isValid: true })),
    { referer: { regex: SCHEME }, isValid: false },
    { referer: { present: true }, isValid: names.includes('blocked') },
  ]
  const options = responses.map(({ referer }) => ({ headers: { referer } }))
  const response = responses[run.choose(`referer ${first.place}`, [...options, {}])]
  return !(response?.isValid ?? names.includes('none'))
}

/** Returns an expression for what follows the scheme. */
function buildPattern(name: string, place: string): string {
  if (name.startsWith('~')) {
    const { isExact, source } = parseExpression(name.slice(1), false)
    const isAnchored = source.startsWith('^')
    const rest = isAnchored ? source.slice(1) : source
    if (!isExact || /(?<!\[)\^/.test(rest) || (isAnchored && rest.includes('|')))
      throw new UnsupportedError(
        place,
        `has the expression ${name}, which no route can use. List the hosts`,
      )
    return `${isAnchored ? '' : '.*'}(?i:${rest})`
  }
  const [, start = '', host = '', end, path] = /^(\*\.|\.)?([^/]*?)(\.\*)?(\/.*)?$/.exec(name) ?? []
  const before = start === '' ? '' : `(?:[^/:]*\\.)${start === '.' ? '?' : ''}`
  const after = path === undefined ? '(?:[:/]|$)' : `(?::[^/]*)?${quoteRegex(path)}`
  return `${before}(?i:${quoteRegex(host)})${end === undefined ? '' : '\\.[^/:]+'}${after}`
}
