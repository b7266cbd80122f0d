import { ERROR_CODES, type ErrorCode } from '../../shared/errors.ts'
import type { ErrorSpec } from '../../shared/traffic-errors.ts'
import { ACCESS_ERRORS, TRAFFIC_ERRORS } from '../../shared/traffic-errors.ts'
import { TRAFFIC_MESSAGES } from '../../shared/traffic-messages.ts'
import { REMEDIES } from './remedies.ts'
import { code, page, table } from './markdown.ts'

const GATEWAY_CODES = new Set(Object.keys({ ...TRAFFIC_ERRORS, ...ACCESS_ERRORS }))

const WHOSE = { client: 'caller', upstream: 'target', raftway: 'Raftway' } as const
const AGAIN = { never: 'no', same: 'yes, later', elsewhere: 'yes, on another node' } as const

/** Every code with its remedy, and every message that gateways send to clients. */
export function errorsPage(): string {
  const codes = Object.entries(ERROR_CODES) as [ErrorCode, ErrorSpec][]
  const ofGateways = codes.filter(([name]) => GATEWAY_CODES.has(name))
  return page(
    '# Errors',
    'Every error has a stable `code`. Programs match on the code, never on the text.',
    '**Fault** shows who must change something. **Repeat** shows whether the same request may be retried.',
    '- [Errors of gateways](#errors-of-gateways)\n- [Messages of gateways](#messages-of-gateways)\n- [Errors of nodes and commands](#errors-of-nodes-and-commands)',
    '## Errors of gateways',
    'A gateway responds with `{"error":{"code","message"}}`. An API can choose another format and other messages: see [Routing](../guides/route-traffic.md#custom-error-responses).',
    codeTable(ofGateways),
    '## Messages of gateways',
    'The messages that clients receive. `{…}` is a placeholder for a value.',
    messageTable(),
    '## Errors of nodes and commands',
    'A node responds with `application/problem+json` with `type`, `title`, `status`, `detail`, `code` and `issues`. `issues` lists each problem with its path.',
    codeTable(codes.filter(([name]) => !GATEWAY_CODES.has(name))),
  )
}

function codeTable(codes: readonly (readonly [ErrorCode, ErrorSpec])[]): string {
  const rows = codes.map(([name, { status, blame, retry, title }]) => [
    code(name),
    String(status),
    WHOSE[blame],
    AGAIN[retry],
    `${title}. ${REMEDIES[name]}`,
  ])
  return table(['code', 'status', 'fault', 'repeat', 'meaning, and what to do'], rows)
}

function messageTable(): string {
  const names = new Proxy({}, { get: (_, name) => `{${String(name)}}` })
  const rows = Object.entries(TRAFFIC_MESSAGES).map(([name, text]) => [
    code(name.split('.')[0] ?? name),
    typeof text === 'string' ? text : text(names as never),
  ])
  return table(['code', 'message'], rows)
}
