import { recordFields, type AccessRecord, SERVICE_FIELDS } from '#shared/records/access-record.ts'
import { classifyOutcome } from '#shared/records/outcome.ts'

/** Some fields of a record. Those of a plugin need no type, so that tests compile without the plugin. */
export type WithFields<Fields> = Partial<Fields> & Readonly<Record<string, unknown>>

/** The fields that a record has only if they are set: those of plugins, and those of calls between services. */
export const PLUGIN_FIELDS = recordFields().filter(
  ({ name, plugin }) => plugin !== null || name in SERVICE_FIELDS,
)

/** Their values in a record that sets none. */
export const UNSET_PLUGIN_FIELDS = Object.fromEntries(
  PLUGIN_FIELDS.map(({ name, unset }) => [name, unset]),
)

/** Returns the record of a typical request, with the given fields. */
export function accessRecord(fields: WithFields<AccessRecord>): AccessRecord {
  const usual = {
    time: Date.UTC(2026, 0, 31, 12),
    gateway: 'gw1',
    group: 'default',
    hop: null,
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
    outcome: classifyOutcome(
      fields.code && (fields.status ?? 200) < 400 ? 502 : (fields.status ?? 200),
    ),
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
    ...UNSET_PLUGIN_FIELDS,
    stream: null,
  }
  return { ...usual, ...fields } as AccessRecord // It has the fields of all plugins.
}
