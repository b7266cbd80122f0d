import { setTimeout as wait } from 'node:timers/promises'
import type { DefinitionInput } from '../../../shared/definitions/kinds.ts'
import { describeError } from '../../../shared/errors.ts'
import { changesBetween, type Change } from './compare.ts'
import { requestsFor, type CheckRequest, type Uncompared } from './requests.ts'
import { sendCheck, type Sent } from './send.ts'

/** A difference in behavior between the old gateway and the new one. */
type Difference = Change & { readonly api: string; readonly request: string }

export type CheckResult = {
  /** How many requests both gateways have answered. */
  readonly compared: number
  readonly differences: readonly Difference[]
  readonly uncompared: readonly Uncompared[]
}

type Gateways = {
  readonly old: URL
  /** A temporary gateway with the imported definitions. */
  readonly trial: URL
}

const REQUESTS_MAX = 300
const CHECK_MS_MAX = 120_000
/** At most 20 requests per second. */
const INTERVAL_MS = 50

/**
 * Sends the same harmless requests to both gateways, in sequence, and compares the responses. Rejects if the old gateway does not
 * answer at all.
 */
export async function compareGateways(
  definitions: readonly DefinitionInput[],
  gateways: Gateways,
  options: { readonly hasErrors: boolean },
): Promise<CheckResult> {
  const { requests, uncompared } = requestsFor(definitions)
  const left: Uncompared[] = [...uncompared]
  const differences: Difference[] = []
  const endsAt = performance.now() + CHECK_MS_MAX
  let compared = 0
  for (const [at, request] of requests.entries()) {
    if (at >= REQUESTS_MAX || performance.now() > endsAt) {
      const what = `${requests.length - at} more requests`
      left.push({ what, why: 'the limit for one check is reached' })
      break
    }
    const [found] = await Promise.all([compareOne(request, gateways, options), wait(INTERVAL_MS)])
    if (typeof found === 'string') {
      if (compared === 0) throw new Error(found)
      left.push({ what: nameOf(request, gateways.old), why: found })
      continue
    }
    compared++
    const more = { api: request.api, request: nameOf(request, gateways.old) }
    differences.push(...found.map((change) => ({ ...more, ...change })))
  }
  return { compared, differences, uncompared: left }
}

/** Returns what differs, or why the old gateway has no response. */
async function compareOne(
  request: CheckRequest,
  { old, trial }: Gateways,
  options: { readonly hasErrors: boolean },
): Promise<readonly Change[] | string> {
  const ask = async (): Promise<{ readonly before: Sent; readonly now: Sent }> => {
    const before = await sendCheck(old, request)
    const forwarded = {
      'X-Forwarded-For': before.from.replace(/^::ffff:/, ''),
      'X-Forwarded-Proto': old.protocol.slice(0, -1),
    }
    const headers = { ...request.headers, ...forwarded }
    // Send the same host name to both, so that they generate the same links.
    return {
      before,
      now: await sendCheck(trial, { ...request, host: request.host ?? old.host, headers }),
    }
  }
  try {
    const first = await ask()
    const changes = changesBetween(first.before, first.now, options)
    if (changes.length === 0) return changes
    // Ignore values that already differ between two responses of the same gateway.
    const second = await ask()
    const restless = new Set(
      [
        ...changesBetween(first.before, second.before, options),
        ...changesBetween(first.now, second.now, options),
      ].map(({ what }) => what),
    )
    return restless.has('status') ? [] : changes.filter(({ what }) => !restless.has(what))
  } catch (error) {
    return `no response: ${describeError(error)}`
  }
}

function nameOf({ host, method, path }: CheckRequest, old: URL): string {
  return `${method} ${old.protocol}//${host ?? old.host}${path}`
}
