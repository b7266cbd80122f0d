import { randomBytes, randomInt } from 'node:crypto'
import type { WorkerHost } from '#gateway/process/extensions.ts'
import { assert } from '#shared/base/assert.ts'
import { Random } from '#shared/base/random.ts'
import { RedisLimits } from './redis-limits.ts'
import { RedisLink } from './redis-link.ts'

/** How long a worker waits for its first Redis connection before it serves. */
const STORE_OPEN_MS_MAX = 1_000

const ALARM = 'redis'
const EFFECT =
  'some or all cluster-wide limits cannot be counted: those that fail open allow requests, those that fail closed reject them'

/** Provides the store of limits. Each worker has its own connections, and Redis counts by its own clock. */
export async function start({ alarms, options, services }: WorkerHost): Promise<Disposable> {
  const { url, answerMs } = options.redis
  assert(url !== null, 'this part is loaded only with --redis')
  const link = new RedisLink(
    { ...url, answerMs },
    {
      random: new Random(randomInt(2 ** 32)),
      onTrouble: (trouble) =>
        trouble === null ? alarms.clear(ALARM) : alarms.raise(ALARM, `${EFFECT} (${trouble})`),
    },
  )
  await link.opened(STORE_OPEN_MS_MAX)
  const owner = randomBytes(8).toString('base64url')
  const limits = new RedisLimits({ link, owner, epochMs: null })
  services.provide('limitStore', limits)
  return { [Symbol.dispose]: () => limits.close() }
}
