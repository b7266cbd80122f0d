import { httpRequest } from '#shared/net/http-client.ts'
import { describeError } from '#shared/errors.ts'
import { tlsMismatch } from '#shared/net/tls-mismatch.ts'
import { readControlUrls } from '../contexts/context-file.ts'
import { defineCommand } from '#shared/command/command.ts'
import { EXIT } from '#shared/command/exit-codes.ts'
import { UsageError } from '#shared/command/failures.ts'
import { printJson, OUTPUT_OPTION } from '#shared/command/output.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

/** Maximum response size that is read. A longer response does not come from Raftway. */
const BODY_BYTES_MAX = 64 * 1024

/** `raftway health`: lets containers and service managers check a process without a shell or curl. */
export const HEALTH_COMMANDS = [
  defineCommand({
    usage: 'health [url]',
    summary: 'Check a node or a gateway; exit 6 if it is unhealthy',
    examples: [
      ['raftway health', 'Is the node on this machine up?'],
      [
        'raftway health --ready https://127.0.0.1:7400',
        'Does it have a leader, and is it up to date?',
      ],
      [
        'raftway health --ready http://127.0.0.1:8081',
        'Does the gateway with this status port have a config?',
      ],
    ],
    positionals: {
      url: {
        describe: 'API of a node, or status port of a gateway; default http://127.0.0.1:7400',
      },
    },
    options: {
      ready: {
        type: 'boolean',
        describe: 'check readiness, not only liveness',
      },
      'timeout-ms': { type: 'number', default: 5_000, describe: 'how long to wait for a response' },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const [url = '', ...others] = readControlUrls(args.url ?? 'http://127.0.0.1:7400', 'the URL')
      if (others.length > 0) throw new UsageError('raftway health checks one URL at a time')
      if (args['timeout-ms'] < 1) throw new UsageError('--timeout-ms must be at least 1')
      const path = args.ready === true ? '/readyz' : '/healthz'
      const found = await probe(`${url}${path}`, args['timeout-ms'])
      if (args.output === 'json') printJson(terminal, { url, ...found })
      else if (found.healthy) terminal.out(`${found.reason}\n`)
      else terminal.log(`${url}: ${found.reason}`)
      return found.healthy ? EXIT.ok : EXIT.unavailable
    },
  }),
]

type Health = { readonly healthy: boolean; readonly reason: string }

/** Certificates are not verified: nothing secret is sent, and the response affects only this command's result. */
async function probe(url: string, timeoutMs: number): Promise<Health> {
  try {
    const { status, text } = await httpRequest({
      url,
      guard: null,
      tls: () => ({ rejectUnauthorized: false }),
      timeoutMs,
      responseBytesMax: BODY_BYTES_MAX,
      truncates: true,
    })
    return { healthy: status === 200, reason: reasonIn(text) ?? `HTTP status ${status}` }
  } catch (error) {
    if (error instanceof Error && error.name === 'TimeoutError')
      return { healthy: false, reason: `no response within ${timeoutMs} ms` }
    const cure = error instanceof Error ? tlsMismatch(error, url) : null
    const what = describeError(error)
    return { healthy: false, reason: cure === null ? what : `${what}: ${cure}` }
  }
}

/** Nodes give `reason` or `status`, gateways `status` or an error with a message. */
function reasonIn(text: string): string | null {
  const { reason, error, status } = asObject(tryParseJson(text))
  const detail = reason ?? asObject(error)['message'] ?? status
  return typeof detail === 'string' ? detail : null
}
