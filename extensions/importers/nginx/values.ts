import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { UnsupportedError, type Choose, type Conditions } from './conditions.ts'
import { asRegExp, parseExpression, type Expression } from '../parts/expression.ts'
import { listMatches } from '../parts/regex-language.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import { splitKey } from './read/joined-test.ts'

/** A string with variables that are known only at request time. */
export type Value = readonly (string | { readonly variable: string })[]

/** A `map`: its source, and its lines in the order in which nginx compares them. */
export type MapBlock = {
  readonly source: string
  readonly lines: readonly { readonly key: string; readonly value: string }[]
  /** For all other values. */
  readonly other: string
  /** It includes a missing file. */
  readonly isIncomplete: boolean
  readonly place: string
}

/** What is known of the requests that a decision is for. */
export type RequestFacts = {
  /** Null: several. */
  readonly host: string | null
  /** If `host` is null: the hosts that are excluded. */
  readonly otherHosts: readonly string[]
  /** No server names the hosts. */
  readonly isUnknownHost: boolean
  readonly isTls: boolean
  readonly port: number
  /** The ports of all servers with TLS. */
  readonly tlsPorts: readonly number[]
  /** The server only accepts clients with a certificate. */
  readonly requiresCertificate: boolean
  readonly serverName: string
}

/** One evaluation of the directives for a request. */
export type Evaluation = {
  readonly choose: Choose
  readonly known: RequestFacts
  readonly maps: ReadonlyMap<string, MapBlock>
  /** Variables that some `set` assigns. They are empty until then. */
  readonly declared: ReadonlySet<string>
  /** Variables that `set` has assigned so far. */
  readonly variables: Map<string, Value>
  readonly remarks: Remarks
  /** Variables that routes cannot compare any more, because a rewrite has changed the request. */
  readonly stale: Set<'uri' | 'request_uri' | 'arg'>
  /** A directive has refused clients without a certificate. */
  needsCertificate: boolean
}

const METHODS: string[] = [
  'GET',
  'HEAD',
  'POST',
  'PUT',
  'PATCH',
  'DELETE',
  'OPTIONS',
  'PROPFIND',
  'MKCOL',
  'MOVE',
  'COPY',
  'LOCK',
]

export function readMap({ args, block, place }: Directive): readonly [string, MapBlock] {
  const lines = (block ?? []).filter(
    ({ name }) => !['default', 'hostnames', 'volatile', 'include'].includes(name),
  )
  const isForHosts = block?.some(({ name }) => name === 'hostnames') === true
  const all = lines.map(({ name, args: [value = ''] }) => {
    const key = name.replace(/^\\(?=default$|hostnames$|include$|volatile$|~)/, '')
    return { key: isForHosts && /^(?:\*?\.|.*\.\*$)/.test(key) ? hostPattern(key) : key, value }
  })
  const other = block?.find(({ name }) => name === 'default')?.args[0] ?? ''
  const isIncomplete = lines.some(({ name }) => name === 'missing_file')
  // Plain texts come before expressions.
  const ordered = [
    ...all.filter(({ key }) => !key.startsWith('~')),
    ...all.filter(({ key }) => key.startsWith('~')),
  ]
  return [
    (args[1] ?? '').replace(/^\$/, ''),
    { source: args[0] ?? '', lines: ordered, other, isIncomplete, place },
  ]
}

/** `*.a.example`, `.a.example` and `a.*` as an expression. */
function hostPattern(key: string): string {
  const [start, name] = key.startsWith('*.') ? ['.+\\.', key.slice(2)] : ['(.+\\.)?', key.slice(1)]
  if (key.endsWith('.*')) return `~*^${quoteRegex(key.slice(0, -1))}`
  return `~*^${start}${quoteRegex(name)}$`
}

/** Fills in variables of `set` and `map`, and leaves those that differ from request to request. */
export function expand(text: string, run: Evaluation, place: string): Value {
  const parts: (string | { readonly variable: string })[] = []
  const pattern = /\$(?:\{(\w+)\}|(\d|\w+))/g
  let at = 0
  for (const found of text.matchAll(pattern)) {
    parts.push(
      text.slice(at, found.index),
      ...evaluateVariable(found[1] ?? found[2] ?? '', run, place),
    )
    at = found.index + found[0].length
  }
  parts.push(text.slice(at))
  return joined(parts)
}

function joined(parts: Value): Value {
  const all: (string | { readonly variable: string })[] = []
  for (const part of parts) {
    const last = all.at(-1)
    if (part === '') continue
    if (typeof part === 'string' && typeof last === 'string') all[all.length - 1] = last + part
    else all.push(part)
  }
  return all
}

function evaluateVariable(variable: string, run: Evaluation, place: string): Value {
  const set = run.variables.get(variable)
  if (set !== undefined) return set
  // An internal API only sees the rewritten address. This name is deliberately undefined.
  if (variable === 'request_uri' && run.stale.has(variable))
    return [{ variable: 'request_uri_before_rewrite' }]
  const map = run.maps.get(variable)
  if (map === undefined) return run.declared.has(variable) ? [] : [{ variable }]
  if (map.isIncomplete)
    throw new UnsupportedError(map.place, 'includes a missing file, so its value is unknown')
  // Only WebSocket needs it, and Raftway handles that automatically.
  if (map.source === '$http_upgrade') return [{ variable: 'http_connection' }]
  const source = expand(map.source, run, place)
  const line = map.lines.find(({ key }) => isEqual(source, keyTest(key), run, map.place))
  return expand(line === undefined ? map.other : line.value, run, place)
}

/** Returns the string if it does not depend on the request. */
export function constantText(value: Value, known: RequestFacts): string | null {
  let text = ''
  for (const part of value) {
    const piece = typeof part === 'string' ? part : constantVariable(part.variable, known)
    if (piece === null) return null
    text += piece
  }
  return text
}

function constantVariable(
  variable: string,
  { host, isTls, port, requiresCertificate, serverName }: RequestFacts,
): string | null {
  switch (variable) {
    case 'host':
    case 'http_host':
      return host
    case 'scheme':
    case 'http_x_forwarded_proto':
      return isTls ? 'https' : 'http'
    case 'https':
      return isTls ? 'on' : ''
    // Raftway accepts no early data.
    case 'ssl_early_data':
      return ''
    case 'ssl_client_verify':
      return isTls ? (requiresCertificate ? 'SUCCESS' : null) : ''
    case 'server_name':
      return serverName
    case 'server_port':
      return String(port)
    default:
      return null
  }
}

/** How a value is compared: with a text, or with an expression. */
export type Test =
  | { readonly type: 'is'; readonly text: string; readonly ignoresCase: boolean }
  /** `written`: the expression as the configuration has it, if RE2 may lack an equivalent. */
  | { readonly type: 'matches'; readonly expression: Expression; readonly written?: string }
  /** Neither empty nor `0`. */
  | { readonly type: 'true' }

function keyTest(key: string): Test {
  if (!key.startsWith('~')) return { type: 'is', text: key, ignoresCase: true }
  const written = key.replace(/^~\*?/, '')
  return { type: 'matches', expression: parseExpression(written, key.startsWith('~*')), written }
}

/** Whether a value passes a test. Asks `run.choose` if that depends on the request. */
export function isEqual(value: Value, test: Test, run: Evaluation, place: string): boolean {
  const text = constantText(value, run.known)
  if (text !== null) return passes(text, test, place)
  const [part, ...others] = value
  if (part === undefined || typeof part === 'string' || others.length > 0)
    return isJoinedEqual(value, test, run, place)
  const isHost = part.variable === 'host' || part.variable === 'http_host'
  if (isHost && test.type === 'is' && run.known.otherHosts.includes(test.text.toLowerCase()))
    return false
  const kind = part.variable.replace(/^document_/, '').replace(/^arg_.*/, 'arg')
  if ([...run.stale].some((stale) => stale === kind))
    throw new UnsupportedError(
      place,
      `compares $${part.variable} after a rewrite, which no route can do`,
    )
  const fitting = conditionsFor(part.variable, test, place)
  const question = JSON.stringify([part.variable, test])
  // For Raftway, HEAD is a GET without the body. nginx tells them apart.
  const isGetOnly = fitting.some(
    ({ methods }) => methods?.includes('GET') === true && !methods.includes('HEAD'),
  )
  const before: readonly Conditions[] = isGetOnly ? [{ methods: ['HEAD'] }] : []
  const response = run.choose(question, [...before, ...fitting, {}])
  return response >= before.length && response < before.length + fitting.length
}

/** Compares a text with several variables, one at a time. */
function isJoinedEqual(value: Value, test: Test, run: Evaluation, place: string): boolean {
  const unsupported = new UnsupportedError(place, 'compares a text with several variables')
  if (test.type === 'true') throw unsupported
  const isText = test.type === 'is'
  const { ignoresCase } = isText ? test : test.expression
  const key = isText
    ? test.text
    : (test.written ?? (test.expression.isExact ? test.expression.source : null))
  const alternatives =
    key === null
      ? null
      : splitKey(value, isText ? key : key.replace(/^\(\?i\)/, ''), isText ? 'text' : 'expression')
  if (alternatives === null) throw unsupported
  const testOf = (text: string): Test =>
    isText
      ? { type: 'is', text, ignoresCase }
      : { type: 'matches', expression: parseExpression(text, ignoresCase) }
  return alternatives.some((all) =>
    all.every((each) => isEqual([each.part], testOf(each.key), run, place)),
  )
}

function passes(text: string, test: Test, place: string): boolean {
  if (test.type === 'true') return text !== '' && text !== '0'
  if (test.type === 'is') {
    return test.ignoresCase ? text.toLowerCase() === test.text.toLowerCase() : text === test.text
  }
  return scriptPattern(test.expression, place).test(text)
}

/** The expression for matching strings that are known at import time. */
export function scriptPattern(expression: Expression, place: string): RegExp {
  const pattern = asRegExp(expression)
  if (pattern === null)
    throw new UnsupportedError(place, 'has an expression that RE2 does not support')
  return pattern
}

/** The conditions under which a request's variable passes the test. Matching any one of them is enough. */
function conditionsFor(variable: string, test: Test, place: string): readonly Conditions[] {
  if (test.type === 'matches' && !test.expression.isExact) {
    throw new UnsupportedError(place, 'has an expression that RE2 does not support')
  }
  if (variable === 'request_method') return [{ methods: methodsFor(test) }]
  const [, kind = '', name = ''] = /^(http|arg|cookie)_(\w+)$/.exec(variable) ?? []
  if (kind === 'http') {
    return patternsFor(test).map((pattern) => ({
      headers: { [name.replaceAll('_', '-')]: pattern },
    }))
  }
  if (kind === 'arg') return patternsFor(test).map((pattern) => ({ query: { [name]: pattern } }))
  if (kind === 'cookie' && test.type !== 'matches') {
    const value = test.type === 'is' ? `${quoteRegex(test.text)}(?:;|$)` : '(?:[^0;]|0[^;])'
    if (test.type === 'true' || test.text !== '') {
      return [{ headers: { cookie: { regex: `(?:^|; *)${name}=${value}` } } }]
    }
  }
  if (variable === 'host') return patternsForHost(test).map((host) => ({ headers: { host } }))
  if (['uri', 'document_uri'].includes(variable) && test.type !== 'true') {
    const path =
      test.type === 'is' ? parseExpression(`^${quoteRegex(test.text)}$`, false) : test.expression
    return [{ path }]
  }
  if (variable === 'request_uri' && test.type === 'matches' && isAboutPath(test.expression))
    return [{ path: test.expression }]
  throw new UnsupportedError(place, `compares $${variable}, which no route can do`)
}

/** Whether an expression only matches the beginning of an address, and cannot reach its query: `^/(admin|staff)/`. */
function isAboutPath({ source }: Expression): boolean {
  const start = source.replace(/^\(\?i\)/, '').replace(/(?:\.\*|\(\.\*\))\$?$/, '')
  const isPlain = /^\^(?:[\w/~()|+*-]|(?<!\\)\?:?|\\[./dw-]|\[(?:\w-\w|\w)+-?\])*$/.test(start)
  return isPlain && !start.replaceAll(/\([^()]*\)/g, '').includes('|')
}

function methodsFor(test: Test): string[] {
  if (test.type === 'true') return METHODS
  if (test.type === 'is') return [test.text.toUpperCase()]
  const { expression } = test
  const words = isWhole(expression.source)
    ? listMatches(parseExpression(inner(expression.source), false).pattern)
    : null
  const candidates = new Set([
    ...METHODS,
    ...(expression.source.toUpperCase().match(/[A-Z]{3,}/g) ?? []),
  ])
  const found =
    words ?? [...candidates].filter((method) => scriptPattern(expression, '').test(method))
  const valid = found
    .map((method) => method.toUpperCase())
    .filter((method) => /^[A-Z]+$/.test(method))
  return valid.length > 0 ? valid : ['NONE']
}

/** Whether an expression is anchored at both ends: `^(GET|POST)$`. */
function isWhole(source: string): boolean {
  return /^(?:\(\?i\))?\^\((?!\?)[^()]*\)\$$/.test(source) || /^(?:\(\?i\))?\^\w+\$$/.test(source)
}

function inner(source: string): string {
  return source.replace(/^(?:\(\?i\))?\^/, '').replace(/\$$/, '')
}

type Pattern = NonNullable<Conditions['headers']>[string]

function patternsFor(test: Test): readonly Pattern[] {
  if (test.type === 'true') return [{ regex: '^(?:[^0]|0.)' }]
  if (test.type === 'is') {
    if (test.text === '') return [{ present: false }, '']
    const hasCase = test.ignoresCase && /[a-z]/i.test(test.text)
    return [hasCase ? { regex: `(?i)^${quoteRegex(test.text)}$` } : test.text]
  }
  const { source } = test.expression
  if (source === '^$') return [{ present: false }, '']
  // nginx treats a missing header as an empty string.
  const takesEmpty = scriptPattern(test.expression, '').test('')
  return takesEmpty ? [{ regex: source }, { present: false }] : [{ regex: source }]
}

/** The header may include a port, which `$host` does not. */
function patternsForHost(test: Test): readonly Pattern[] {
  if (test.type === 'true') return [{ present: true }]
  if (test.type === 'is') return [{ regex: `(?i)^${quoteRegex(test.text)}\\.?(?::\\d+)?$` }]
  const { source } = test.expression
  return [{ regex: source.endsWith('$') ? `${source.slice(0, -1)}(?::\\d+)?$` : source }]
}
