import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import {
  checkPaths,
  colours,
  defineCommand,
  EXIT,
  OUTPUT_OPTION,
  printable,
  printJson,
  parseHeaderArgument,
  UsageError,
  type Colours,
} from 'raftway/extension'
import { headerPairs, httpRequest } from 'raftway/http'
import { describeError } from 'raftway/util'
import { dryRun, type DryRunResult, type DryRunStep } from './sandbox/dry-run.ts'
import { secretsInScript } from './names.ts'

/** Limits for a request that a script sends during a dry run. */
const FETCH_MS_MAX = 300_000
const FETCH_BYTES_MAX = 64 * 1024 * 1024

/** `raftway test script`: runs a script for the plugin `script` without a gateway. */
export const SCRIPT_COMMANDS = [
  defineCommand({
    usage: 'test script <file>',
    summary:
      'Run a script for the plugin `script` on one request, and show what it changes; exit 8 if it fails',
    examples: [
      [
        "raftway test script a.js --request 'GET /a?b=1'",
        'Show the request that the target would receive',
      ],
      [`raftway test script a.js --body '{"id":7}'`, 'With a body'],
      ['raftway test script a.js --response 404', 'With a response from the target'],
      ['raftway test script a.js --secret key=abc', 'With a Secret'],
      ['raftway test script a.js --upstream a=http://b', 'With an Upstream to fetch from'],
    ],
    positionals: { file: { describe: 'the script', required: true } },
    options: {
      request: { type: 'string', default: 'GET /', describe: "'METHOD PATH'" },
      header: {
        type: 'list',
        alias: 'H',
        describe: "a request header, 'name: value'; may be repeated",
      },
      body: { type: 'string', describe: 'the body of the request' },
      consumer: { type: 'string', describe: 'the name of the calling Consumer' },
      response: {
        type: 'number',
        describe: 'the status of a response; also runs the response functions',
      },
      'response-header': { type: 'list', describe: 'a header of the response; may be repeated' },
      'response-body': { type: 'string', describe: 'the body of the response' },
      secret: {
        type: 'list',
        describe: 'NAME=VALUE of a Secret; the others get placeholder values',
      },
      upstream: { type: 'list', describe: 'NAME=URL of an Upstream to fetch from' },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const source = await readScript(resolve(terminal.cwd, args.file))
      const headers = (args.header ?? []).map(parseHeaderArgument)
      const secrets = secretsFor(source, parsePairs(args.secret, 'secret'))
      const upstreams = parsePairs(args.upstream, 'upstream')
      const responseBody = args['response-body'] ?? null
      const result = await dryRun({
        source,
        request: { ...readRequest(args.request), ...caller(args.consumer), headers },
        requestBody: args.body ?? null,
        response:
          args.response === undefined && responseBody === null
            ? null
            : {
                status: args.response ?? 200,
                headers: (args['response-header'] ?? []).map(parseHeaderArgument),
              },
        responseBody,
        secrets,
        fetch: (request) => fetchDirectly(request, upstreams),
      })
      if (args.output === 'json') printJson(terminal, result)
      else terminal.out(render(result, colours(terminal)))
      return result.steps.some(({ fault }) => fault !== null) ? EXIT.invalid : EXIT.ok
    },
  }),
]

async function readScript(path: string): Promise<string> {
  checkPaths([path])
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    throw new UsageError(`${path} cannot be read: ${describeError(error)}`)
  }
}

function readRequest(text: string): {
  readonly method: string
  readonly path: string
  readonly query: string
} {
  const [, method, path, query = ''] =
    /^([A-Za-z-]+) +(\/[^?#\s]*)(?:\?([^#\s]*))?$/.exec(text.trim()) ?? []
  if (method === undefined || path === undefined) {
    throw new UsageError(
      `--request must be 'METHOD PATH', such as 'GET /orders?page=2', not "${text}"`,
    )
  }
  return { method: method.toUpperCase(), path, query }
}

/** The caller's identity, as the gateway would provide it. */
function caller(name: string | undefined): Readonly<Record<string, unknown>> {
  return {
    id: 'dry-run',
    host: 'example.com',
    clientAddress: '127.0.0.1',
    isTls: false,
    consumer: name === undefined ? null : { name, labels: {} },
    claims: null,
  }
}

function parsePairs(
  given: readonly string[] | undefined,
  option: string,
): ReadonlyMap<string, string> {
  return new Map(
    (given ?? []).map((text): [string, string] => {
      const equals = text.indexOf('=')
      if (equals < 1) throw new UsageError(`--${option} must be NAME=VALUE, not "${text}"`)
      return [text.slice(0, equals), text.slice(equals + 1)]
    }),
  )
}

/** Gives every Secret that the script references a value, so that it can be tested without real ones. */
function secretsFor(
  source: string,
  given: ReadonlyMap<string, string>,
): Readonly<Record<string, string>> {
  return Object.fromEntries(
    secretsInScript(source).map((name) => [name, given.get(name) ?? `value-of-${name}`]),
  )
}

type DryRunFetch = Parameters<typeof dryRun>[0]['fetch']

async function fetchDirectly(
  { id, upstream: name, path, method, headers, body }: Parameters<DryRunFetch>[0],
  upstreams: ReadonlyMap<string, string>,
): ReturnType<DryRunFetch> {
  const base = upstreams.get(name)
  const refused = (error: string): Awaited<ReturnType<DryRunFetch>> => ({
    answer: JSON.stringify({ id, error: `fetch: ${error}` }),
    body: null,
  })
  if (base === undefined)
    return refused(`specify the URL of "${name}": --upstream ${name}=http://HOST:PORT`)
  try {
    const response = await httpRequest({
      url: new URL(path, base).href,
      guard: null,
      method,
      headers: headers.flat(),
      body: body === null ? null : Buffer.from(body),
      followsRedirects: true,
      timeoutMs: FETCH_MS_MAX,
      responseBytesMax: FETCH_BYTES_MAX,
    })
    return {
      answer: JSON.stringify({ id, status: response.status, headers: headerPairs(response) }),
      body: response.text,
    }
  } catch (error) {
    return refused(describeError(error))
  }
}

function render({ steps, logged }: DryRunResult, colour: Colours): string {
  const lines = steps.flatMap((step) => [colour.bold(title(step)), ...formatLines(step, colour)])
  if (steps.length === 0) lines.push('the script has no function for this')
  if (logged.length > 0) lines.push(colour.bold('log'), ...logged.map((line) => `  ${line}`))
  return `${lines.join('\n')}\n`
    .split('\n')
    .map((line) => printable(line))
    .join('\n')
}

function title({ functions, cpuMs }: DryRunStep): string {
  const names = functions.length === 0 ? 'the script' : functions.join(', ')
  return `${names} (${cpuMs.toFixed(1)} ms)`
}

function formatLines(
  { fault, reply, changes, body }: DryRunStep,
  { green, red }: Colours,
): readonly string[] {
  if (fault !== null) return [red(`  failed: ${fault}`)]
  const lines: string[] = []
  if (reply !== null) {
    lines.push(green(`  responds ${reply.status}`))
    for (const [name, value] of reply.headers) lines.push(`  ${name}: ${value}`)
  }
  if (changes?.path !== undefined) lines.push(green(`  path: ${changes.path}`))
  if (changes?.query !== undefined) lines.push(green(`  query: ${changes.query}`))
  for (const change of changes?.headers ?? []) {
    lines.push(
      change[0] === 'remove'
        ? red(`  - ${change[1]}`)
        : green(`  ${change[0] === 'add' ? '+' : '='} ${change[1]}: ${change[2]}`),
    )
  }
  if (body !== null) lines.push(green(`  body: ${body}`))
  return lines.length === 0 ? ['  changes nothing'] : lines
}
