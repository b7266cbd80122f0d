import { registered } from '#shared/registry/registry.ts'
import { stringify } from 'yaml'
import { z } from 'zod'
import { recordFields } from '#shared/records/access-record.ts'
import { kindSchema } from '#shared/definitions/spec-schemas.ts'
import type { KindSpec } from '#shared/registry/kind-spec.ts'
import { kindRules, kindNames, kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import {
  collectFields,
  listAlternatives,
  schemaAt,
  type Schema,
} from '#cli/render/schema-fields.ts'
import { ERROR_CODES, type ErrorCode } from '#shared/base/errors.ts'
import { ACCESS_ERRORS, TRAFFIC_ERRORS, type ErrorSpec } from '#shared/base/traffic-errors.ts'
import { ALL_MESSAGES } from './error-messages.ts'
import type { PluginDeclaration } from '#shared/registry/declared.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { adminPages } from './admin-pages.ts'
import { apiPages } from './api-pages.ts'
import { commandPages, commandTable } from './commands.ts'
import { plainType } from './field-types.ts'
import { limitsPage } from './limits.ts'
import { anchor } from '#shared/text/markdown.ts'
import { block, code, page, table } from './markdown.ts'
import { metricsPage } from './metrics.ts'
import { REMEDIES } from './remedies.ts'

/** Returns the link for a part of a schema that has its own page. */
type Elsewhere = (schema: Schema, path: string) => string | null

/** Every page of the reference as the sources have it now: its path below `docs/reference/`, and its text. */
export async function referencePages(): Promise<ReadonlyMap<string, string>> {
  return new Map([
    ['README.md', indexPage()],
    ...definitionPages(),
    ...pluginPages(),
    ...commandPages(),
    ...apiPages(),
    ...adminPages(),
    ['metrics.md', await metricsPage()],
    ['errors.md', errorsPage()],
    ['limits.md', limitsPage()],
    ['access-records.md', recordsPage()],
  ])
}

function indexPage(): string {
  return page(
    '# Reference',
    'Generated from the sources by `npm run docs`. The guides explain how to use it: start with [Concepts](../concepts.md).',
    [
      '- [Definitions](#definitions): what you write, field by field',
      '- [Plugins](#plugins): what you can add to a route',
      '- [Commands](#commands)',
      '- [Errors](errors.md), by code',
      '- [Limits](limits.md), by name',
      '- [Metrics](metrics.md) of nodes and gateways',
      '- [Access records](access-records.md)',
      '- [Plugin API](plugin-api.md): the modules that plugins import',
      '- [Admin API](admin-api.md): every call, with its method in `raftway/client`',
    ].join('\n'),
    '## Definitions',
    kindTable(),
    '## Plugins',
    'In the order in which they process a request.',
    pluginTable(),
    '## Commands',
    'Options that most of them accept: [common options](commands/common-options.md).',
    commandTable(),
  )
}

/** The fields in the order in which gateways write them. */
function recordsPage(): string {
  const rows = recordFields()
    .filter(({ name }) => name !== 'stream')
    .map(({ name, description }) => [code(name), description])
  return page(
    '# Access records',
    'A gateway writes one JSON object per line. Every record has all fields, in this order. [Metrics, logs and traces](../guides/observability.md#access-records) explains how to enable them.',
    table(['field', 'description'], rows),
    'Records for [analytics](../guides/observability.md#records-for-analytics) have one more field, `stream`. It names the Stream of a finished TCP connection, and is null for a request. Such a record has the protocol `TCP`, the status 0, and the Stream with its port as `route`.',
    'A template for `--access-log-format` accepts each of them as `{name}`. It also accepts `{clfTime}`, `{requestLine}` and `{header.NAME}`.',
  )
}

const NAMES = '1 to 63 of a-z, 0-9, "." and "-".'
const LABELS =
  '`labels`: up to 64 pairs of text, to select definitions by (`-l app=shop`). `team` and `sharedWith`: see [Teams](../../operate/access-control.md#teams).'

/** A page for each kind of definition, by file name. */
function definitionPages(): ReadonlyMap<string, string> {
  return new Map(kindNames().map((kind) => [`definitions/${pageFile(kind)}`, kindPage(kind)]))
}

/** The list of kinds, as the index has it. */
function kindTable(): string {
  const rows = kindNames().map((kind) => [
    `[${kind}](definitions/${pageFile(kind)})`,
    kindSpecs()[kind].summary,
  ])
  return table(['kind', 'description'], rows)
}

function pageFile(kind: Kind): string {
  return `${kind.toLowerCase()}.md`
}

function kindPage(kind: Kind): string {
  const { summary, plural, onlyName }: KindSpec = kindSpecs()[kind]
  const definition: object = kindSchema(kind)
  const spec = schemaAt(definition, 'spec')
  const example = EXAMPLES[kind]
  return page(
    `# ${kind}`,
    summary,
    example === undefined ? '' : block('yaml', stringify({ kind, ...example })),
    `Read: ${code(`raftway get ${plural}`)}. HTTP API: ${code(`/v1/${plural}/{name}`)}.`,
    `${code('name')}: ${onlyName === undefined ? NAMES : `always ${code(onlyName)}.`} ${LABELS} Fields in bold are required.`,
    fieldTables(spec, 'spec', linkedPages(kind)),
  )
}

/** Plugins have pages of their own, and so has an Upstream that is written inline. */
function linkedPages(kind: Kind): Elsewhere {
  return (_schema, path) => {
    if (path.endsWith('.plugins')) return '../README.md#plugins'
    if (kind !== 'Upstream' && /\.upstream(\[\])?$/.test(path)) return 'upstream.md#spec'
    return null
  }
}

const GATEWAY_CODES = new Set(Object.keys({ ...TRAFFIC_ERRORS, ...ACCESS_ERRORS }))

const WHOSE = { client: 'caller', upstream: 'target', raftway: 'Raftway' } as const
const AGAIN = { never: 'no', same: 'yes, later', elsewhere: 'yes, on another node' } as const

/** Every code with its remedy, and every message that gateways send to clients. */
function errorsPage(): string {
  const codes = Object.entries(ERROR_CODES) as [ErrorCode, ErrorSpec][]
  const ofGateways = codes.filter(([name]) => GATEWAY_CODES.has(name))
  return page(
    '# Errors',
    'Every error has a stable `code`. Programs match on the code, never on the text.',
    '**Fault** shows who must change something. **Repeat** shows whether the same request may be retried.',
    '- [Errors of gateways](#errors-of-gateways)\n- [Messages of gateways](#messages-of-gateways)\n- [Errors of nodes and commands](#errors-of-nodes-and-commands)',
    '## Errors of gateways',
    'A gateway responds with `{"error":{"code","message"}}`. An API can choose another format and other messages: see [Routing](../details/routing.md#custom-error-responses).',
    codeTable(ofGateways),
    extensionErrorTable(),
    '## Messages of gateways',
    'The messages that clients receive. `{…}` is a placeholder for a value.',
    messageTable(),
    '## Errors of nodes and commands',
    'A node responds with `application/problem+json` with `type`, `title`, `status`, `detail`, `code` and `issues`. `issues` lists each problem with its path.',
    codeTable(codes.filter(([name]) => !GATEWAY_CODES.has(name))),
  )
}

function extensionErrorTable(): string {
  const rows = registered().extensions.flatMap(({ name, errors = {} }) =>
    Object.entries(errors).map(([own, { status, message }]) => [
      code(own),
      String(status),
      name,
      message,
    ]),
  )
  return rows.length === 0 ? '' : table(['code', 'status', 'extension', 'meaning'], rows)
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
  const rows = ALL_MESSAGES.toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([name, text]) => [
    code(name.split('.')[0] ?? name),
    typeof text === 'function' ? text(names as never) : String(text),
  ])
  return table(['code', 'message'], rows)
}

const ALL: readonly PluginDeclaration[] = [...(await pluginDeclarations.load()).values()]

/** A page for each plugin, by file name. */
function pluginPages(): ReadonlyMap<string, string> {
  return new Map(ALL.map((plugin) => [`plugins/${plugin.name}.md`, pluginPage(plugin)]))
}

/** The plugins in execution order, for the index. */
function pluginTable(): string {
  const rows = ALL.map(({ name, summary = '' }) => [`[${name}](plugins/${name}.md)`, summary])
  return table(['plugin', 'description'], rows)
}

function pluginPage(plugin: PluginDeclaration): string {
  const { name, summary = '', example, options } = plugin
  const schema: object = z.toJSONSchema(options, { io: 'input', unrepresentable: 'any' })
  const ofRoute = plugin.definition?.merge
    ? 'The options of a route are merged with those of its API.'
    : 'The options of a route replace those of its API.'
  const hasOptions = collectFields(schema).size > 0
  return page(
    `# ${name}`,
    summary,
    block('yaml', stringify({ plugins: { [name]: example } })),
    `Set it in \`plugins\` of an API or a route. ${ofRoute} \`false\` disables the plugin.`,
    hasOptions ? fieldTables(schema, 'options', () => null) : 'It has no options.',
    renderErrors(plugin),
  )
}

function renderErrors({ errors = {}, codes = [] }: PluginDeclaration): string {
  const rows = [
    ...codes.map((each) => [code(each), String(ERROR_CODES[each].status), ERROR_CODES[each].title]),
    ...Object.entries(errors).map(([own, { status, message }]) => [
      code(own),
      String(status),
      message,
    ]),
  ]
  if (rows.length === 0) return ''
  const more =
    codes.length === 0
      ? ''
      : 'For the remedies for gateway error codes, see [Errors](../errors.md).'
  return `## Errors\n\n${table(['code', 'status', 'meaning'], rows)}\n${more}`
}

type Example = { readonly name: string; readonly spec: object }

/** One small definition of a kind, for its page. A test parses them. */
export const EXAMPLES: Readonly<Partial<Record<Kind, Example>>> = {
  Upstream: {
    name: 'pets',
    spec: { targets: [{ url: 'http://10.0.0.7:9000' }, { url: 'http://10.0.0.8:9000' }] },
  },
  Defaults: {
    name: 'default',
    spec: {
      plugins: {
        'key-auth': {},
        headers: { response: { set: { 'X-Frame-Options': 'DENY' } } },
      },
    },
  },
  Api: {
    name: 'petstore',
    spec: {
      hosts: ['api.example.com'],
      routes: [{ path: '/pets' }],
      upstream: 'pets',
      plugins: { 'key-auth': {} },
    },
  },
  Listener: { name: 'partners', spec: { port: 8443, protocol: 'https' } },
  Stream: {
    name: 'postgres',
    spec: { port: 5432, upstream: { targets: [{ url: 'tcp://10.0.0.9:5432' }] } },
  },
  Plan: {
    name: 'gold',
    spec: { quotas: [{ name: 'monthly', limit: 100_000, period: 'month' }] },
  },
  Consumer: { name: 'billing', spec: { plans: ['gold'] } },
  Secret: { name: 'on-call', spec: { value: 'Bearer …' } },
  Certificate: {
    name: 'api-example',
    spec: { hosts: ['api.example.com'], certificate: 'PEM', key: 'PEM' },
  },
  ...Object.fromEntries(
    [...kindRules()].flatMap(([kind, { example }]) => (example ? [[kind, example]] : [])),
  ),
  Token: {
    name: 'ci',
    spec: {
      role: 'editor',
      hash: '6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d',
    },
  },
  Revocation: { name: 'lost-laptop', spec: { token: 'ci', reason: 'laptop lost' } },
  Rollout: {
    name: '12',
    spec: {
      steps: [10, 50],
      state: 'running',
      step: 1,
      reason: null,
      groups: ['default'],
      gateways: 10,
      changes: [{ op: 'delete', kind: 'Api', name: 'shop' }],
      author: 'ci',
      message: null,
      startedAtMs: 1_767_225_600_000,
      canaries: [{ name: 'gw-3', instance: 'x4Tq9b2k' }],
      apis: ['shop'],
      isNew: false,
      needs: {},
    },
  },
  StagedChange: {
    name: 'api.shop',
    spec: {
      rollout: '12',
      groups: ['default'],
      op: 'delete',
      definition: { kind: 'Api', name: 'shop' },
    },
  },
}

type Section = { readonly path: string; readonly schema: Schema }

/** Tables of all fields below `path`: one for the schema itself, and one for each object in it. Identical objects are shown once. */
function fieldTables(schema: Schema, path: string, elsewhere: Elsewhere): string {
  const shown = new Map<string, string>()
  const open: Section[] = [{ path, schema }]
  const parts: string[] = []
  for (let next = open.shift(); next !== undefined; next = open.shift()) {
    shown.set(fingerprint(next.schema), next.path)
    const inside: Section[] = []
    const rows = [...collectFields(next.schema)].map(([name, field]) => {
      const inner = {
        path: `${next.path}.${name}${formatSuffix(field.schema)}`,
        schema: field.schema,
      }
      return [
        field.isRequired ? `**${code(name)}**` : code(name),
        typeCell(inner, inside),
        field.schema.description ?? '',
      ]
    })
    parts.push(`## ${next.path}\n\n${table(['field', 'type', 'description'], rows)}`)
    open.unshift(...inside)
  }
  return parts.join('\n')

  /** The type of a field, with a link to its own fields. Adds them to `inside` unless they are on the page already. */
  function typeCell({ path: inner, schema: field }: Section, inside: Section[]): string {
    const type = plainType(field)
    const link = elsewhere(field, inner)
    if (link !== null) return `[${type}](${link})`
    const part = memberSchema(field)
    if (collectFields(part).size === 0) return type
    const same = [...open, ...inside].find(
      (other) => fingerprint(other.schema) === fingerprint(part),
    )
    const known = shown.get(fingerprint(part)) ?? same?.path
    if (known === undefined) inside.push({ path: inner, schema: part })
    return `[${type}](#${anchor(known ?? inner)})`
  }
}

/** What a map holds, or the schema itself. */
function memberSchema(schema: Schema): Schema {
  if (collectFields(schema).size > 0) return schema
  const map = listAlternatives(schema).find(
    ({ additionalProperties: more }) => typeof more === 'object',
  )
  return typeof map?.additionalProperties === 'object' ? map.additionalProperties : schema
}

function formatSuffix(schema: Schema): string {
  if (listAlternatives(schema).some(({ type }) => type === 'array')) return '[]'
  return collectFields(schema).size === 0 && collectFields(memberSchema(schema)).size > 0
    ? '.NAME'
    : ''
}

/** Identifies an object by its fields, ignoring its own description. */
function fingerprint(schema: Schema): string {
  return JSON.stringify([...collectFields(schema)])
}
