import { DEMO_HOST, drawRequest } from '#cli/dev/demo-traffic.ts'
import { DEFAULT_GROUP } from '#shared/base/groups.ts'
import type { FieldValues } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { classifyOutcome } from '#shared/records/outcome.ts'
import type { IncomingBatch, SampleRange } from '../store/protocol.ts'
import { SAMPLE_GATEWAY } from './label.ts'

const HOUR_MS = 3_600_000
/** Requests per second. The day ends at its peak, which is the rate of the demo's live traffic. */
const PEAK_RATE = 5
const NIGHT_RATE = 0.6

/** Something to find in the charts. `fromHours` and `toHours` count back from the end of the history. */
const INCIDENTS = [
  { api: 'search', fromHours: 4.2, toHours: 3.2, slowdown: 5, failing: 0.03 },
  { api: 'orders', fromHours: 19.5, toHours: 18.9, slowdown: 2, failing: 0.4 },
] as const
const USUAL = { slowdown: 1, failing: 0.002 }

/** Generates a part of the sample history. Its id depends only on the range. */
export function generateBatch({ fromMs, toMs, untilMs }: SampleRange): IncomingBatch {
  const records: FieldValues[] = []
  for (let timeMs = fromMs; timeMs < toMs;) {
    const ageHours = (untilMs - timeMs) / HOUR_MS
    records.push(generateRecord(Math.floor(timeMs), ageHours))
    const daylight = Math.cos((Math.PI * ageHours) / 24) ** 4
    const rate =
      (NIGHT_RATE + (PEAK_RATE - NIGHT_RATE) * daylight) * (1 + Math.sin(5 * ageHours) / 12)
    timeMs += 1 - (1_000 * Math.log(1 - Math.random())) / rate
  }
  const bytes = encodeRecords(records)
  return { id: `sample-${fromMs}`, gateway: SAMPLE_GATEWAY, bytes, isRepeat: true, doubt: null }
}

function generateRecord(time: number, ageHours: number): FieldValues {
  const { api, path, consumer, status: usual, delayMs } = drawRequest()
  const { slowdown, failing } =
    INCIDENTS.find(
      (each) => each.api === api && ageHours < each.fromHours && ageHours > each.toHours,
    ) ?? USUAL
  const status = consumer === null ? 401 : Math.random() < failing ? 503 : usual
  const upstreamMs = consumer === null ? null : delayMs * slowdown
  return {
    time,
    group: DEFAULT_GROUP,
    requestId: `sample-${time.toString(36)}`,
    client: '127.0.0.1',
    consumer,
    credential: consumer && 'production',
    method: 'GET',
    scheme: 'http',
    host: DEMO_HOST,
    path,
    protocol: 'HTTP/1.1',
    status,
    outcome: classifyOutcome(status),
    code: consumer === null ? 'API_KEY_INVALID' : null,
    api,
    route: `${api} /${api}/`,
    upstream: `Upstream/${api}`,
    target: consumer && 'sample target',
    attempts: consumer === null ? 0 : 1,
    responseBytes: 400 + path.length,
    durationMs: (upstreamMs ?? 0) + 0.5,
    upstreamMs,
    userAgent: 'raftway-demo',
  }
}
