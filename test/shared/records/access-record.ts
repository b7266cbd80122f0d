import type { AccessRecord } from '#shared/records/access-record.ts'
import { outcomeOf } from '#shared/records/outcome.ts'

/** Some fields of a record. Those of a plugin need no type, so that tests compile without the plugin. */
export type WithFields<Fields> = Partial<Fields> & Readonly<Record<string, unknown>>

/** Returns the record of a typical request, with the given fields. */
export function accessRecord(fields: WithFields<AccessRecord>): AccessRecord {
  const usual = {
    time: Date.UTC(2026, 0, 31, 12),
    gateway: 'gw1',
    group: 'default',
    requestId: '0123456789abcdef01-1',
    traceId: null,
    client: '10.1.2.3',
    consumer: 'ada',
    credential: 'main',
    method: 'GET',
    scheme: 'https',
    host: 'api.example.com',
    path: '/pets/7',
    query: 'page=*',
    protocol: 'HTTP/1.1',
    status: 200,
    grpcStatus: null,
    outcome: outcomeOf(fields.code && (fields.status ?? 200) < 400 ? 502 : (fields.status ?? 200)),
    code: null,
    reason: null,
    revision: 1,
    api: 'petstore',
    route: 'petstore /pets/',
    upstream: 'Upstream/pets',
    target: 'http://10.0.0.7:9001',
    attempts: 1,
    requestBytes: 0,
    responseBytes: 512,
    durationMs: 3.25,
    upstreamMs: 2.5,
    wouldRefuse: null,
    rollout: null,
    referer: null,
    userAgent: 'curl/8.5.0',
    cache: null,
    notStored: null,
    graphqlOperation: null,
    graphqlCost: 0,
    graphqlErrors: 0,
    operation: null,
    model: null,
    providerModel: null,
    team: null,
    inputTokens: 0,
    outputTokens: 0,
    firstTokenMs: null,
    cost: 0,
    missingPrice: null,
    stream: null,
  }
  return { ...usual, ...fields }
}
