import type { ResponseContent } from '#control-plane/api/response.ts'
import type { Life } from './life.ts'
import type { Machine } from './machine.ts'
import type { Network } from './network.ts'
import type { ApiRequest } from './node-api.ts'
import type { Timeline } from './timeline.ts'

/** Timeout of a client. Milliseconds. */
const RESPONSE_MS_MAX = 1_500

/** The result of a request. `refused`: it never reached a process. */
export type Exchange =
  | { readonly type: 'answered'; readonly answer: ResponseContent }
  | { readonly type: 'refused' }
  | { readonly type: 'broken' }

type Call = {
  readonly network: Network
  readonly from: string
  readonly to: Machine
  readonly label: string
  readonly request: ApiRequest
}

/** The response to a request; null after a timeout. `isRefused`: no process received it. */
export type Reply = { readonly answer: ResponseContent | null; readonly isRefused: boolean }

/** One request of a client with a timeout. */
export function ask({ timeline, ...call }: Call & { readonly timeline: Timeline }): Promise<Reply> {
  return new Promise((resolve) => {
    const cancel = timeline.after(RESPONSE_MS_MAX, `${call.from} gives up ${call.label}`, () =>
      resolve({ answer: null, isRefused: false }),
    )
    exchange(call, (outcome) => {
      cancel()
      const answer = outcome.type === 'answered' ? outcome.answer : null
      resolve({ answer, isRefused: outcome.type === 'refused' })
    })
  })
}

export function bodyOf({ body }: ResponseContent): unknown {
  return Buffer.isBuffer(body) ? JSON.parse(body.toString()) : body
}

/**
 * One HTTP request and its response, or the error that broke it. Never settles while the network is cut, so callers
 * need a timeout. `end` is called at most once.
 */
export function exchange(options: Call, end: (exchange: Exchange) => void): void {
  const { network, from, to, label, request } = options
  const back = (outcome: Exchange) =>
    network.send({
      from: to.name,
      to: from,
      label: `${to.name}>${from} ${label} ${describe(outcome)}`,
      arrive: () => end(outcome),
    })
  network.send({
    from,
    to: to.name,
    label: `${from}>${to.name} ${label}`,
    arrive() {
      const { nodeApi, life } = to
      if (nodeApi === null || life === null) return back({ type: 'refused' })
      if (network.breaks()) return back({ type: 'broken' })
      respondIn(life, () => nodeApi.answer(request, from), back)
    },
  })
}

function describe(outcome: Exchange): string {
  if (outcome.type !== 'answered') return outcome.type
  const { status, body } = outcome.answer
  const code = /"code":"([A-Z_]+)"/.exec(Buffer.isBuffer(body) ? body.toString() : '')?.[1]
  return code ?? String(status)
}

function respondIn(
  life: Life,
  run: () => Promise<ResponseContent>,
  back: (outcome: Exchange) => void,
): void {
  // The kernel resets the connections of an ended process.
  const stop = life.onEnd(() => back({ type: 'broken' }))
  const onResponse = (answer: ResponseContent): void => {
    stop()
    back({ type: 'answered', answer })
  }
  const onError = (): void => {
    stop()
    back({ type: 'broken' })
  }
  life.enter(() => {
    run().then(onResponse, onError)
  })
}
