import { lazy } from '../base/lazy.ts'
import type { PluginField } from '../registry/plugin.ts'
import { declaredIn, isText, type BuiltIn, type SectionEntry } from '../registry/sections.ts'
import { catalog } from '../registry/catalog.ts'

/** Record fields that all plugins together may declare. @limit Access records and metrics */
const PLUGIN_FIELDS_MAX = 64

/** `time` is in milliseconds since 1970. JSON shows it as a string in UTC. */
export type FieldType = PluginField['type'] | 'time'

type FieldSpec = Omit<PluginField, 'type'> & {
  readonly type: FieldType
  /** The value is never null. */
  readonly isRequired?: true
  /** A count that may be null. */
  readonly isNullable?: true
  /** Whether analytics can group by the field. Default: true for text fields that are not unique. */
  readonly isGroup?: boolean
}

/** The fields that the gateway sets itself, in the order of JSON lines. `requestRecord` provides their values. */
const CORE_FIELDS = {
  time: { type: 'time', isRequired: true, description: "when the request's head arrived, in UTC" },
  gateway: { type: 'text', isRequired: true, title: 'Gateway', description: 'name of the gateway' },
  requestId: {
    type: 'text',
    cardinality: 'unique',
    description: 'as in the header `X-Request-Id`',
  },
  traceId: {
    type: 'text',
    cardinality: 'unique',
    description: 'the trace of the request, or null',
  },
  client: {
    type: 'text',
    isRequired: true,
    cardinality: 'high',
    title: 'Address',
    otlp: 'client.address',
    description: 'IP address of the client',
  },
  consumer: {
    type: 'text',
    title: 'Consumer',
    description: 'the owner of the credentials, even if they were rejected; null: unknown',
  },
  credential: {
    type: 'text',
    title: 'Key',
    description: "name of the credential, such as the key's",
  },
  method: {
    type: 'text',
    isRequired: true,
    title: 'Method',
    otlp: 'http.request.method',
    description: 'as sent',
  },
  scheme: { type: 'text', isRequired: true, otlp: 'url.scheme', description: '`http` or `https`' },
  host: {
    type: 'text',
    isRequired: true,
    title: 'Host',
    otlp: 'server.address',
    description: 'lower case, without the port',
  },
  path: {
    type: 'text',
    isRequired: true,
    cardinality: 'high',
    title: 'Path',
    otlp: 'url.path',
    description: 'as sent, without the query',
  },
  query: {
    type: 'text',
    isRequired: true,
    cardinality: 'high',
    isGroup: false,
    otlp: 'url.query',
    description: 'names only, `*` for values; see `--access-log-query`',
  },
  protocol: { type: 'text', isRequired: true, description: '`HTTP/1.1` and so on' },
  status: {
    type: 'count',
    isGroup: true,
    title: 'Status',
    otlp: 'http.response.status_code',
    description: 'status of the response; 499: the client disconnected first',
  },
  grpcStatus: {
    type: 'count',
    isNullable: true,
    isGroup: true,
    title: 'gRPC status',
    otlp: 'rpc.grpc.status_code',
    description: 'the status that ended a call of gRPC, gRPC-Web or Connect, 0 to 16; else null',
  },
  outcome: {
    type: 'text',
    isRequired: true,
    title: 'Outcome',
    description:
      "`ok`, `refused` (the caller's fault), `failed` (the gateway's or the target's) or `cancelled`, by the [request's own protocol](../guides/outcomes.md)",
  },
  code: {
    type: 'text',
    title: 'Error code',
    otlp: 'error.type',
    description:
      'why the gateway responded itself or aborted the response ([errors](errors.md)); else null',
  },
  reason: {
    type: 'text',
    cardinality: 'high',
    title: 'Reason',
    description: 'why the request failed or was refused; else null. Clients never get it',
  },
  revision: { type: 'count', description: 'revision of the config that served the request' },
  api: { type: 'text', title: 'API', description: 'name of the API; null: no route matched' },
  route: {
    type: 'text',
    title: 'Route',
    description:
      "the API's name and what the route matches: `petstore GET /pets/{id}`. Other routes do not affect it",
  },
  upstream: {
    type: 'text',
    description: '`Upstream/pets`, or `Api/petstore` for an inline upstream',
  },
  target: {
    type: 'text',
    title: 'Target',
    description: 'the target that responded, or the last one that was tried',
  },
  attempts: { type: 'count', description: 'how many targets were tried' },
  requestBytes: {
    type: 'count',
    otlp: 'http.request.body.size',
    description: 'size of the request body',
  },
  responseBytes: {
    type: 'count',
    otlp: 'http.response.body.size',
    description: 'size of the response body, before `compress`',
  },
  durationMs: {
    type: 'millis',
    isRequired: true,
    description: "from the request's head to the end of the response",
  },
  upstreamMs: {
    type: 'millis',
    description: 'from sending the request to the target to the head of its response, or null',
  },
  wouldRefuse: {
    type: 'text',
    title: 'Would refuse',
    description:
      'the code that a plugin with `enforce: false` would have refused the request with; else null',
  },
  rollout: {
    type: 'text',
    title: 'Rollout',
    description:
      'id of the rollout whose staged change served the request; null: the stable config',
  },
  referer: {
    type: 'text',
    cardinality: 'high',
    description: 'without user name, password and fragment; its query is masked',
  },
  userAgent: {
    type: 'text',
    title: 'User agent',
    otlp: 'user_agent.original',
    description: 'as sent',
  },
  group: {
    type: 'text',
    isRequired: true,
    title: 'Gateway group',
    description: 'group of the gateway',
  },
  hop: {
    type: 'text',
    description:
      'the role of the record in a [call between services](../guides/analytics.md#calls-between-services); else null',
  },
} as const satisfies Readonly<Record<string, FieldSpec>>

/** The fields of a call between services. `hop` tells which side has written the record. */
export const SERVICE_FIELDS = {
  callerService: {
    type: 'text',
    title: 'Calling service',
    cardinality: 'low',
    description: 'the service that has made a call, on the mesh port by its certificate; else null',
  },
  calledService: {
    type: 'text',
    title: 'Called service',
    description: 'the service that was called; else null',
  },
} as const satisfies Readonly<Record<string, FieldSpec>>

/** The last field. JSON lines of requests omit it. */
const STREAM_FIELD = {
  stream: { type: 'text', description: 'the Stream of a TCP connection; null for a request' },
} as const satisfies Readonly<Record<string, FieldSpec>>

type ValueOf<Spec> = Spec extends { type: 'count' | 'amount' }
  ? number | (Spec extends { isNullable: true } ? null : never)
  :
      | (Spec extends { type: 'text' } ? string : number)
      | (Spec extends { isRequired: true } ? never : null)

type Values<Specs> = { readonly [Name in keyof Specs]: ValueOf<Specs[Name]> }

/** The value of any field. */
export type FieldValue = string | number | null

/** The values of the fields that the gateway sets itself. */
export type CoreRecord = Values<typeof CORE_FIELDS & typeof STREAM_FIELD>

/**
 * One finished request, or one finished connection of a Stream. A connection has the protocol `TCP`, the status 0, and `stream`
 * instead of `api`. The fields of operators' plugins have no static types.
 */
export type AccessRecord = CoreRecord & Values<BuiltIn<'fields'>> & Values<typeof SERVICE_FIELDS>

/** Values by field name. A missing field has its `unset` value. */
export type FieldValues = {
  readonly [Name in keyof AccessRecord]?: AccessRecord[Name] | undefined
} & Readonly<Record<string, FieldValue | undefined>>

/** A row of the table of fields. */
export type RecordField = FieldSpec & {
  readonly name: string
  /** The plugin that declares the field. Null: the gateway sets it. */
  readonly plugin: string | null
  /** The value in records that do not set the field. */
  readonly unset: FieldValue
}

/** Names that log templates, exports and the queries of analytics use for something else. */
const RESERVED =
  `clfTime requestLine header id country bucket buckets batch file slot count counts total requests errors
  sent received p50Ms p95Ms p99Ms`.split(/\s+/)

const pluginFields = lazy(() =>
  declaredIn('fields', findFault).map(({ key, spec, plugin }) => buildField(key, spec, plugin)),
)

/** All fields, in the order of JSON lines. Encoders, exports, analytics and the reference page derive from this table. */
export const recordFields = lazy((): readonly RecordField[] => [
  ...Object.entries(CORE_FIELDS).map(([name, spec]) => buildField(name, spec, null)),
  ...pluginFields().filter((field) => !isOfOperator(field)),
  ...Object.entries(SERVICE_FIELDS).map(([name, spec]) => buildField(name, spec, null)),
  ...pluginFields().filter(isOfOperator),
  buildField('stream', STREAM_FIELD.stream, null),
])

/** The same fields by name. */
export const fieldsByName = lazy(
  (): ReadonlyMap<string, RecordField> =>
    new Map(recordFields().map((field) => [field.name, field])),
)

function isOfOperator({ plugin }: RecordField): boolean {
  return catalog().custom.includes(plugin ?? '')
}

function buildField(name: string, spec: FieldSpec, plugin: string | null): RecordField {
  const { type, isRequired = false } = spec
  const isNullable = spec.isNullable ?? ((type === 'text' || type === 'millis') && !isRequired)
  return { ...spec, name, plugin, unset: isNullable ? null : type === 'text' ? '' : 0 }
}

function findFault(
  { plugin, key, spec }: SectionEntry<'fields'>,
  earlier: readonly SectionEntry<'fields'>[],
): string | null {
  if (!/^[a-z][a-zA-Z0-9]{0,31}$/.test(key)) {
    return 'the name must be in camelCase, with up to 32 letters and digits'
  }
  // SQL ignores the case of column names.
  const isSame = (name: string): boolean => name.toLowerCase() === key.toLowerCase()
  if (
    key in {} ||
    [...Object.keys({ ...CORE_FIELDS, ...SERVICE_FIELDS }), 'stream', ...RESERVED].some(isSame)
  ) {
    return 'Raftway uses this name; choose another one'
  }
  const other = earlier.find((each) => isSame(each.key))
  if (other !== undefined) return `the plugin "${other.plugin}" uses this name; choose another one`
  if (earlier.length >= PLUGIN_FIELDS_MAX) {
    return `plugins may declare ${PLUGIN_FIELDS_MAX} fields in total (PLUGIN_FIELDS_MAX)`
  }
  const { type, description, cardinality = 'high', totalWhere = key } = spec
  if (!isText(type, /^(text|count|amount|millis)$/)) {
    return 'type must be text, count, amount or millis'
  }
  if (!isText(description)) return 'description must be one line of text'
  if (!isText(cardinality, /^(low|high|unique)$/)) return 'cardinality must be low, high or unique'
  const isKnown = earlier.some((each) => each.plugin === plugin && each.key === totalWhere)
  return totalWhere === key || isKnown
    ? null
    : 'totalWhere must name an earlier field of the plugin'
}
