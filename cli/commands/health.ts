import { httpRequest } from '#shared/net/http-client.ts'
import { describeError } from '#shared/base/errors.ts'
import { tlsMismatch } from '#shared/net/tls-mismatch.ts'
import { readControlUrls } from '../contexts/context-file.ts'
import { readDuration } from '../start/option-values.ts'
import { defineCommand, type Command } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError } from '../command/failures.ts'
import { printJson, OUTPUT_OPTION } from '../command/output.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

/** Maximum response size that is read. A longer response does not come from Raftway. */
const BODY_BYTES_MAX = 64 * 1024

/** `raftway server health`. */
export const SERVER_HEALTH = defineHealth('server', {
  subject: 'a node',
  port: 'its API',
  url: 'http://127.0.0.1:7400',
  readiness: 'Does it have a leader, and is it up to date?',
})

/** `raftway gateway health`. */
export const GATEWAY_HEALTH = defineHealth('gateway', {
  subject: 'a gateway',
  port: 'its status port',
  url: 'http://127.0.0.1:8081',
  readiness: 'Does it have a config?',
})

/** Lets containers and service managers check a process without a shell or curl. */
function defineHealth(
  word: string,
  texts: Record<'subject' | 'port' | 'url' | 'readiness', string>,
): Command {
  return defineCommand({
    usage: `${word} health [url]`,
    summary: `Check ${texts.subject}; exit 6 if it is unhealthy`,
    examples: [
      [`raftway ${word} health`, 'Is the one on this machine up?'],
      [`raftway ${word} health --ready ${texts.url}`, texts.readiness],
    ],
    positionals: { url: { describe: `${texts.port}; default ${texts.url}` } },
    options: {
      ready: { type: 'boolean', describe: 'check readiness, not only liveness' },
      timeout: { type: 'string', default: '5s', describe: 'how long to wait for a response' },
      ...OUTPUT_OPTION,
    },
    run: async (args, terminal) => {
      const [url = '', ...others] = readControlUrls(args.url ?? texts.url, 'the URL')
      if (others.length > 0) throw new UsageError('specify one URL at a time')
      const path = args.ready === true ? '/readyz' : '/healthz'
      const found = await probe(`${url}${path}`, readDuration('--timeout', args.timeout))
      if (args.output === 'json') printJson(terminal, { url, ...found })
      else if (found.healthy) terminal.out(`${found.reason}\n`)
      else terminal.log(`${url}: ${found.reason}`)
      return found.healthy ? EXIT.ok : EXIT.unavailable
    },
  })
}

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
