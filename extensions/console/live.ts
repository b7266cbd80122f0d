import type { Request, Response } from 'express'
import { RaftwayError } from '#shared/base/errors.ts'
import { rawCall } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import { CONSOLE } from './contracts.ts'
import { stateOf } from './state.ts'

/** Open live streams of the console on one node. A browser has one for all its tabs. */
const LIVE_STREAMS_MAX = 200
/** Changes within this interval are sent together. Users do not notice the delay. */
const GATHER_MS = 100
/** Interval of the stream's keep-alive lines. */
const ALIVE_MS = 3_000

/** More changes than this are reported as `isAll`. */
const LISTED_CHANGES_MAX = 200

/**
 * `GET /v1/live`: newline-delimited JSON that reports what has changed, but not how: `{"type":"changed","revision":7,
 * "changes":[{"kind":"Api","name":"petstore"}],"isAll":false}`. In addition to definitions, there are the kinds `cluster` and
 * `gateways`, without a name. The console then reloads the data it displays. A caller who may see only some definitions receives no
 * names.
 */
export const LIVE_CALL = rawCall(CONSOLE.followChanges, ({ api, request, response }) => {
  const { liveStreams } = stateOf(api)
  if (api.isStopping()) throw new RaftwayError('STOPPING', 'This node is stopping.')
  if (liveStreams.size >= LIVE_STREAMS_MAX) {
    const detail = `This node already serves ${LIVE_STREAMS_MAX} consoles (LIVE_STREAMS_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  liveStreams.add(response)
  response.once('close', () => liveStreams.delete(response))
  response.statusCode = 200
  response.setHeader('Content-Type', 'application/x-ndjson; charset=utf-8')
  // Otherwise nginx buffers some kilobytes of lines.
  response.setHeader('X-Accel-Buffering', 'no')
  if (request.method === 'HEAD') response.end()
  else streamChanges(api, request, response)
})

function streamChanges(api: ApiContext, request: Request, response: Response): void {
  const { plane, clock } = api
  const reported = new Map<string, { readonly kind: string; readonly name: string }>()
  let isAll = false
  const { team, kinds } = api.authenticator.admitted(request).caller
  const hidesNames = team !== undefined || kinds !== null
  const add = (kind: string, name = ''): void => {
    const change = { kind, name: hidesNames ? '' : name }
    reported.set(`${kind}/${change.name}`, change)
    isAll ||= reported.size > LISTED_CHANGES_MAX || (hidesNames && name !== '')
  }
  const write = (line: object): void => void response.write(`${JSON.stringify(line)}\n`)
  const revision = (): number => plane.state.revision
  let members = membersText(api)
  let reportedAtMs = clock.monotonic()
  const stops = [
    plane.onApplied(({ changes }) => {
      for (const change of changes) {
        const { kind, name } = change.op === 'put' ? change.definition : change
        if (!isAll) add(kind, name)
      }
    }),
    // The whole state was replaced by a snapshot.
    plane.onReset(() => {
      isAll = true
    }),
    api.gateways.onChange(() => add('gateways')),
    clock.every(GATHER_MS, () => {
      if (api.isStopping()) {
        response.end('{"type":"stopping"}\n')
        return
      }
      const now = membersText(api)
      if (now !== members) add('cluster')
      members = now
      // A client that is not reading receives the missed changes later, in one line.
      if (response.writableNeedDrain) return
      const isSilent = clock.monotonic() - reportedAtMs >= ALIVE_MS
      if (reported.size === 0 && !isAll && !isSilent) return
      reportedAtMs = clock.monotonic()
      write({
        type: 'changed',
        revision: revision(),
        changes: isAll ? [] : [...reported.values()],
        isAll,
      })
      reported.clear()
      isAll = false
    }),
    api.authenticator.watchOver(request, (code, reason) => {
      response.end(`${JSON.stringify({ type: 'refused', code, reason })}\n`)
    }),
  ]
  response.once('close', () => {
    for (const stop of stops) stop()
  })
  write({ type: 'hello', node: plane.self.name, revision: revision() })
}

/** The member data that the console shows. It changes only when a member joins, leaves, becomes leader or becomes unreachable. */
function membersText({ plane }: ApiContext): string {
  const { leader, members } = plane.status()
  return JSON.stringify([
    leader,
    members.map(({ name, role, state, healthy }) => [name, role, state, healthy]),
  ])
}
