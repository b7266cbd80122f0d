import {
  CONFIG,
  type RouteExplanation,
  routeExplanationSchema,
  streamExplanationSchema,
} from '#shared/api/config.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import {
  explainStream,
  readStreamUrl,
  type StreamView,
} from '#shared/routing/match/explain-stream.ts'
import { fieldSeparator } from '#shared/text/cookies.ts'
import { isInternalHost } from '#shared/routing/match/hosts.ts'
import { explainHops, type Arrival } from '#shared/routing/match/explain-hops.ts'
import { registered } from '#shared/registry/registry.ts'
import type { ExplainedRequest } from '#shared/routing/types.ts'
import {
  CONTROL_OPTION,
  type ClientArguments,
  callOnce,
  withClient,
} from '../client/client-options.ts'
import { findHops, HOPS_MAX, readService, type PastRequest } from '../past-requests.ts'
import { defineCommand, type Terminal } from '#shared/registry/command.ts'
import {
  compileLoaded,
  loadDefinitions,
  FILE_OPTION,
  type FileArguments,
} from '../documents/load-definitions.ts'
import { EXIT, type ExitCode } from '#shared/registry/exit-codes.ts'
import { UsageError, parseHeaderArgument } from '../command/failures.ts'
import { printJson, OUTPUT_OPTION, printable } from '../command/output.ts'
import { colours, type Colours } from '../command/colour.ts'
import { DEFAULT_GROUP, GROUP_NAME } from '#shared/base/groups.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { tableOfGroup } from '#shared/routing/groups/group-table.ts'
import { portOfUrl } from '#shared/routing/listeners.ts'

// The URL determines which of the call's two response types is returned.
const EXPLAIN_REQUEST = { ...CONFIG.explain, response: routeExplanationSchema }
const EXPLAIN_STREAM = { ...CONFIG.explain, response: streamExplanationSchema }

/** `raftway explain`: shows the routing decision for a request. */
export const EXPLAIN_COMMANDS = [
  defineCommand({
    usage: 'explain [method] [url]',
    summary: 'Show which route matches a request, and why the others do not; exit 5 if none does',
    examples: [
      ['raftway explain GET http://api.example.com/pets/7', 'With the current config'],
      ["raftway explain GET /pets -H 'x-canary: yes'", 'With a header, for any host'],
      ['raftway explain GET /orders --group shop', 'As the gateways of a group route it'],
      ['raftway explain http://payments/pay --group orders', 'A call from one service to another'],
      ['raftway explain GET /pets -f petstore.yaml', 'With only the definitions in these files'],
      ['raftway explain GET /pets --revision 41', 'With the config of an earlier revision'],
      [
        'raftway explain --request 5f2c9a01d3e47b86c0-1a',
        'Each hop of a recorded request, with the config that served it',
      ],
      ['raftway explain CONNECT tls://shop.example.com:8443', 'Which Stream handles a TLS client'],
    ],
    positionals: {
      method: { describe: 'GET, POST …; default GET' },
      url: {
        describe: 'a URL, a path for any host, tls://NAME:PORT or tcp://HOST:PORT',
      },
    },
    options: {
      header: {
        type: 'list',
        alias: 'H',
        describe: "a request header, 'name: value'; may be repeated",
      },
      group: {
        type: 'string',
        describe: 'the gateway group that receives the request; default: default',
      },
      caller: {
        type: 'string',
        describe: 'the service that sends the request to that group; default: a client',
      },
      revision: { type: 'number', describe: 'use the config of this revision' },
      request: {
        type: 'string',
        describe: 'the X-Request-Id of a recorded request, instead of a method and a URL',
      },
      ...FILE_OPTION,
      ...CONTROL_OPTION,
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const { request: id } = args
      // A method never contains a slash.
      const isUrlOnly = args.url === undefined && args.method?.includes('/') === true
      const [method, url] = isUrlOnly ? ['GET', args.method] : [args.method, args.url]
      if (args.file !== undefined && args.revision !== undefined)
        throw new UsageError('--revision and --file each select a config: use one of them')
      if (id !== undefined && method === undefined) return explainRecorded(id, args, terminal)
      if (id !== undefined || method === undefined || url === undefined)
        throw new UsageError('specify either METHOD URL or --request ID')
      const question = readStreamUrl(url)
      if (question !== null) return explainConnection(question, { ...args, url }, terminal)
      const request = readRequest(method, url, args.header ?? [])
      const explanation = await decide(request, args, terminal)
      if (args.output === 'json') printJson(terminal, explanation)
      else terminal.out(render(request, explanation, colours(terminal)))
      const isServed = explanation.matched !== null && !isRefused(explanation)
      return isServed ? EXIT.ok : EXIT.notFound
    },
  }),
]

/** Whether a service refuses the request at any hop. */
function isRefused({ call, matched }: RouteExplanation): boolean {
  return call?.refusal !== undefined || (matched?.next !== undefined && isRefused(matched.next))
}

async function decide(
  request: ParsedRequest,
  args: ExplainArguments,
  terminal: Terminal,
): Promise<RouteExplanation> {
  const { file, revision, rollout, hops = 'all' } = args
  const caller = args.caller === undefined ? undefined : checkGroup('--caller', args.caller)
  const arrival = { group: resolveGroup(args), caller, hops }
  if (file !== undefined) {
    const table = compileLoaded(await loadDefinitions(file, terminal, args))
    return runToEnd(explainHops(table, buildRequestView(request), arrival))
  }
  const query = { ...buildQuery(request), ...arrival, revision, rollout }
  return callOnce(args, terminal, EXPLAIN_REQUEST, { query })
}

/** Explains each hop of a recorded request. `--group` and `--caller` apply to the first one, and `--revision` to all. */
async function explainRecorded(
  id: string,
  args: ExplainArguments,
  terminal: Terminal,
): Promise<ExitCode> {
  const records = await withClient(args, terminal, (client) => findHops(client, id))
  if (records.length === 0) {
    terminal.log(
      `no record has the request id ${printable(id)}; records arrive within a few seconds`,
    )
    return EXIT.notFound
  }
  const hops: (RouteExplanation & { readonly request: PastRequest })[] = []
  const out = (text: string): void => void (args.output === 'text' && terminal.out(text))
  for (const [at, record] of records.entries()) {
    if (records.length > 1) out(`${at === 0 ? '' : '\n'}hop ${at + 1} of ${records.length}: `)
    out(renderRecord(record))
    const given = at === 0 ? args : { ...args, group: undefined, caller: undefined }
    const explanation = isRouted(record) ? await decideRecorded(record, given, terminal) : null
    const lines = [colours(terminal).bold(printable(`${record.method} ${formatUrl(record)}`))]
    if (explanation !== null) lines.push(...decisions(explanation, colours(terminal)))
    out(`${records.length > 1 ? '' : '\n'}${lines.join('\n')}\n`)
    hops.push({ matched: null, candidates: [], ...explanation, request: record })
  }
  if (args.output === 'json') printJson(terminal, { ...hops[0], hops })
  if (records.length === HOPS_MAX) terminal.log(`only the newest ${HOPS_MAX} records are shown`)
  if (hops.some(({ candidates }) => candidates.length > 0) && args.header === undefined)
    terminal.log(
      'records contain no headers and no query values: add the headers that routes depend on with -H',
    )
  return hops.some(({ matched }) => matched !== null) ? EXIT.ok : EXIT.notFound
}

/** Whether a request was routed by its host or its caller. The decision in an internal API is part of the previous hop. */
function isRouted(record: PastRequest): boolean {
  const { api, attempts, code, host, path, revision } = record
  if (readService(record, 'calledService') !== undefined) return false
  // A request that is malformed, or that arrives before any config, is never routed.
  if (host === '' || !path.startsWith('/') || revision === 0 || isInternalHost(host)) return false
  // The port of an extension may forward or refuse a request without routing it.
  const isOfExtension = registered().extensions.some(({ errors = {} }) => (code ?? '') in errors)
  return api !== null || (attempts === 0 && !isOfExtension)
}

/** The revision of a record is that of its own group, so it says nothing about later hops. */
function decideRecorded(
  record: PastRequest,
  args: ExplainArguments,
  terminal: Terminal,
): Promise<RouteExplanation> {
  const { host, method } = record
  const { group = record.group, revision = record.revision } = args
  const { caller = readService(record, 'callerService') } = args
  const rollout = (args.revision === undefined && record.rollout) || undefined
  // Records do not contain the port. With the host in a header, the ports of APIs are ignored.
  const request = readRequest(method, formatUrl({ ...record, host: '' }), args.header ?? [])
  const onAnyPort = { ...request, host, headers: new Map([...request.headers, ['host', host]]) }
  return decide(onAnyPort, { ...args, group, caller, revision, rollout, hops: 'first' }, terminal)
}

function formatUrl({ host, path, query, scheme }: PastRequest): string {
  const origin = host === '' || isInternalHost(host) ? '' : `${scheme}://${host}`
  return `${origin}${path}${query === '' ? '' : `?${query}`}`
}

function renderRecord(record: PastRequest): string {
  const { code, gateway, reason, revision, rollout, route, status, target, time } = record
  const called = readService(record, 'calledService')
  const lines = [
    `${time} on ${gateway}, revision ${revision}: ${status}${code === null ? '' : ` ${code}`}`,
    ...(rollout === null ? [] : [`  served by a canary of rollout ${rollout}`]),
    ...(called === undefined ? [] : [`  outgoing call from ${record.group} to ${called}`]),
    ...(route === null ? [] : [`  route: ${route}`]),
    ...(target === null ? [] : [`  target: ${target}`]),
    ...(reason === null ? [] : [`  reason: ${reason}`]),
  ]
  return lines.map((line) => `${printable(line)}\n`).join('')
}

type ExplainArguments = ClientArguments &
  FileArguments & {
    readonly header: readonly string[] | undefined
    readonly revision: number | undefined
    readonly rollout?: string | undefined
    readonly group: string | undefined
    readonly caller: string | undefined
    readonly hops?: Arrival['hops']
    readonly file: readonly string[] | undefined
    readonly output: 'text' | 'json'
  }

function resolveGroup({ group = DEFAULT_GROUP }: ExplainArguments): string {
  return checkGroup('--group', group)
}

function checkGroup(flag: string, group: string): string {
  if (GROUP_NAME.test(group)) return group
  throw new UsageError(`${flag}: "${group}" is not a group name: use a-z, 0-9, "." and "-"`)
}

async function compileTable(files: readonly string[], args: ExplainArguments, terminal: Terminal) {
  const table = compileLoaded(await loadDefinitions(files, terminal, args))
  return runToEnd(tableOfGroup(table, resolveGroup(args)))
}

async function explainConnection(
  question: StreamView,
  args: ExplainArguments & { readonly url: string },
  terminal: Terminal,
): Promise<ExitCode> {
  const { revision, url } = args
  const explanation =
    args.file === undefined
      ? await callOnce(args, terminal, EXPLAIN_STREAM, {
          query: { url, group: resolveGroup(args), revision },
        })
      : explainStream(await compileTable(args.file, args, terminal), question)
  if (args.output === 'json') printJson(terminal, explanation)
  else terminal.out(renderStream(url, explanation, colours(terminal)))
  return explanation.matched === null ? EXIT.notFound : EXIT.ok
}

function renderStream(
  url: string,
  { matched, hidden, candidates }: ResponseOf<typeof EXPLAIN_STREAM>,
  { bold, green, red, dim }: Colours,
): string {
  const lines = [bold(printable(url))]
  if (hidden === true) lines.push(red('a Stream matches that this token may not see'))
  else if (matched === null) lines.push(red('no Stream matches: a gateway closes the connection'))
  else {
    lines.push(
      `${green('→')} ${printable(`Stream/${matched.stream}: ${matched.host} on port ${matched.port}`)}`,
      printable(`  goes to ${matched.upstream}`),
    )
  }
  if (candidates.length > 0) lines.push('', dim('candidates that lost:'))
  for (const { stream, host, reason } of candidates) {
    lines.push(printable(`  Stream/${stream}: ${host}`), dim(printable(`    ${reason}`)))
  }
  return `${lines.join('\n')}\n`
}

type ParsedRequest = {
  readonly method: string
  /** As the user typed it. */
  readonly url: string
  /** Lower case, without port. Empty if only a path was given. */
  readonly host: string
  /** Path and query as a client would send them, without resolving or encoding anything. */
  readonly path: string
  readonly query: string
  /** By lower-case name. */
  readonly headers: ReadonlyMap<string, string>
}

const URL_PARTS = /^(?<origin>https?:\/\/[^/?#]+)?(?<path>[^?#]*)(?:\?(?<query>[^#]*))?/i

function readRequest(method: string, url: string, headers: readonly string[]): ParsedRequest {
  if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,32}$/.test(method)) {
    throw new UsageError(`"${method}" is not a method; the order is METHOD URL`)
  }
  const { origin, path = '', query = '' } = URL_PARTS.exec(url)?.groups ?? {}
  const parsed = origin === undefined ? null : URL.parse(origin)
  if (origin === undefined ? !url.startsWith('/') : parsed === null) {
    throw new UsageError(`"${url}" is neither an http URL nor a path`)
  }
  const byName = new Map<string, string>()
  for (const header of headers) {
    const [name, value] = parseHeaderArgument(header)
    const key = name.toLowerCase()
    const earlier = byName.get(key)
    byName.set(key, earlier === undefined ? value : earlier + fieldSeparator(key) + value)
  }
  // Methods are case-sensitive (RFC 9110 9.1), but a user who types "get" means GET.
  return {
    method: method.toUpperCase(),
    url,
    host: parsed?.hostname.replace(/\.$/, '') ?? parseHostHeader(byName.get('host')) ?? '',
    path: path === '' ? '/' : path,
    query,
    headers: byName,
  }
}

function buildQuery({ method, url, headers }: ParsedRequest) {
  const header = [...headers].map(([name, value]) => `${name}: ${value}`)
  return { method, url, header }
}

/** Returns the host of a Host header in lower case, without port. */
function parseHostHeader(header: string | undefined): string | undefined {
  return header?.toLowerCase().replace(/\.?(:\d+)?$/, '')
}

function buildRequestView({ headers, ...request }: ParsedRequest): ExplainedRequest {
  return {
    ...request,
    localPort: portOfUrl(request.url),
    atMs: Date.now(),
    header: (name) => headers.get(name),
  }
}

type MatchedRoute = NonNullable<RouteExplanation['matched']>

function render(request: ParsedRequest, explanation: RouteExplanation, colours: Colours): string {
  const head = colours.bold(printable(`${request.method} ${request.url}`))
  return `${[head, ...decisions(explanation, colours)].join('\n')}\n`
}

/** The lines for all APIs that a request passes through. */
function decisions(explanation: RouteExplanation, colours: Colours): readonly string[] {
  const next = explanation.matched?.next
  return [
    ...describeCall(explanation, colours),
    ...decision(explanation, colours),
    ...(next === undefined ? [] : decisions(next, colours)),
  ]
}

function describeCall(
  { call, hidden }: RouteExplanation,
  { green, red }: Colours,
): readonly string[] {
  if (call === undefined) return []
  const { from, to, refusal, replicas } = call
  const head = printable(`call from ${from} to the service ${to}`)
  if (hidden === true) return [`${green('→')} ${head}`]
  if (refusal !== undefined) return [red(`→ ${head}: refused`), red(printable(`  ${refusal}`))]
  const lines = (replicas ?? []).map(({ gateway, address, ready }) =>
    printable(`  replica ${gateway} at ${address}${ready ? '' : ', not ready'}`),
  )
  if (replicas?.some(({ ready }) => ready) === false) lines.push(red('  no replica is ready'))
  return [`${green('→')} ${head}: allowed`, ...lines]
}

/** The lines for one API that a request passes through. */
function decision(explanation: RouteExplanation, colours: Colours): readonly string[] {
  const { matched, hidden, candidates, call, restricted } = explanation
  const { green, red, dim } = colours
  const lines: string[] = []
  if (hidden === true) {
    const verb = call === undefined ? 'matches' : 'decides'
    lines.push(red(`an API ${verb} that this token may not see`))
  } else if (restricted !== undefined) {
    const { api } = restricted
    lines.push(
      red('no route matches on the public ports: a gateway responds with 404 NOT_FOUND'),
      printable(
        `  Api/${api} matches, but it has callers, so only services can call it: add --caller GROUP`,
      ),
    )
  } else if (matched === null) {
    if (call?.refusal === undefined)
      lines.push(red('no route matches: a gateway responds with 404 NOT_FOUND'))
  } else {
    lines.push(
      `${green('→')} ${printable(`Api/${matched.api} route ${matched.route}: ${routeText(matched)}`)}`,
      printable(`  ${destination(matched)}`),
    )
    lines.push(...matched.settings.map((each) => printable(`  ${settingText(each)}`)))
    const { notes = [], stricter } = matched
    lines.push(...notes.map((note) => printable(`  ${note}`)))
    if (stricter !== undefined) {
      const { api, route, path } = stricter
      const other =
        api === undefined
          ? 'an API that this token may not see'
          : `Api/${api} route ${route}: ${path}`
      const outcome =
        stricter.ambiguousPaths === 'refuse'
          ? 'but is refused with 400 AMBIGUOUS_PATH'
          : `and passes, because ambiguousPaths is ${stricter.ambiguousPaths}`
      lines.push(red(printable(`  ${outcome}: a target could read the path as that of ${other}`)))
    }
  }
  const order =
    matched === null ? 'closest candidates:' : 'candidates that lost, in the order they were tried:'
  if (candidates.length > 0) lines.push('', dim(order))
  for (const candidate of candidates) {
    lines.push(
      printable(`  Api/${candidate.api} route ${candidate.route}: ${routeText(candidate)}`),
      dim(printable(`    ${candidate.reason}`)),
    )
  }
  return lines
}

function destination(matched: MatchedRoute): string {
  const { upstream, response } = matched
  if (response === undefined) return `goes to ${upstream} as ${addressText(matched)}`
  const { plugin, status } = response
  return `the gateway responds itself${status === undefined ? '' : ` with ${status}`}, by plugins.${plugin}`
}

function settingText({ name, from, off }: MatchedRoute['settings'][number]): string {
  if (name === 'https')
    return 'https: requests without TLS are redirected or refused, as the API specifies'
  const places = from.map((place) => (place === 'Defaults' ? place : `the ${place}`)).join(' and ')
  return off === true ? `${name}: disabled by ${places}` : `${name}: from ${places}`
}

/** `POST /v2/orders?full=1`, with the method only if it has changed. */
function addressText({ targetMethod, targetPath, targetQuery }: MatchedRoute): string {
  const method = targetMethod === undefined ? '' : `${targetMethod} `
  return `${method}${targetPath}${targetQuery === undefined ? '' : `?${targetQuery}`}`
}

function routeText({ match, path, host }: RouteExplanation['candidates'][number]): string {
  if (isInternalHost(host)) return `${match} ${path}`
  return `${match} ${path} on ${host === '*' ? 'any host' : host}`
}
