import { z } from 'zod'
import { usualNeed } from '#control-plane/api/openapi/document.ts'
import { WRITE_OUTCOME } from '#shared/api/common.ts'
import { methodAndPath, repetitionOf, successStatus } from '#shared/api/contract.ts'
import { definitionContracts } from '#shared/api/definitions.ts'
import { kindNames, kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { ERROR_CODES } from '#shared/base/errors.ts'
import { anchor } from '#shared/text/markdown.ts'
import { ADMIN_CALLS, type AdminCall, type ApiSchema, findComponent } from './admin-calls.ts'
import { plainType } from './field-types.ts'
import { block, code, page, prose, table } from './markdown.ts'

type Row = readonly string[]

/** The components that are described once, on the overview. */
const SHARED: Readonly<Record<string, string>> = {
  Definition: '[definition](../admin-api.md#definitions-in-bodies)',
  DefinitionInput: '[definition](../admin-api.md#definitions-in-bodies)',
  Operation: '[operation](../admin-api.md#definitions-in-bodies)',
}

// `toJSONSchema` writes the subset that `ApiSchema` describes.
const ROLLOUT = z.toJSONSchema(WRITE_OUTCOME.rollout) as ApiSchema

const RETRIES = {
  keyed: 'safe with the same `Idempotency-Key`',
  harmless: 'safe',
  unsafe: '**not safe**: a repeated call takes effect again',
}

/** The calls that differ from those of `Api` only in their kind. One table lists them. */
const LIKE_API: ReadonlySet<string> = new Set(
  kindNames()
    .filter((kind) => kind !== 'Api')
    .flatMap((kind) => callsOfKind(kind).map(({ contract }) => contract.id))
    // It has filters of its own.
    .filter((id) => id !== 'listConsumers'),
)

/** Returns the reference of the admin API: an overview, and a page for each tag. */
export function adminPages(): readonly (readonly [path: string, text: string])[] {
  const shown = ADMIN_CALLS.filter(({ contract }) => !LIKE_API.has(contract.id))
  const groups = [...Map.groupBy(shown, ({ contract }) => contract.tag)]
  const overview = page(
    '# Admin API',
    'Every call of the HTTP API of the nodes. The [guide](../guides/admin-api.md) explains authentication and safe writes. Each call is ' +
      'a method of the [TypeScript client](../guides/typescript-client.md), and `GET /openapi.json` describes the same calls in OpenAPI 3.1.',
    ...groups.flatMap(([tag, calls]) => [
      `## ${tag}`,
      tag === 'Definitions'
        ? `[Every kind](${pathOf(tag)}#calls-by-kind) has the calls that are shown for APIs.`
        : '',
      table(
        ['call', 'request', 'description'],
        calls.map(({ contract: { id, route, summary } }) => [
          `[${id}](${pathOf(tag)}#${anchor(id)})`,
          code(route),
          prose(summary),
        ]),
      ),
    ]),
    '## Waiting for gateways',
    'With `wait=applied`, the response to a write has the field `rollout`. `behind` lists the gateways that do not serve the write yet.',
    table(FIELD_HEAD, fieldRows(ROLLOUT, 'rollout.')),
    '## Definitions in bodies',
    'A **definition** has `kind`, `name`, optional `labels`, and the `spec` of its [kind](README.md#definitions). Responses add `revision` ' +
      'and `createdRevision`, which writes ignore.',
    'An **operation** is a definition with `"op": "put"`, or `{"op": "delete", "kind": …, "name": …}`. With `ifRevision`, the definition ' +
      'must be at this revision, or must not exist if it is 0. With `"ifChanged": true`, a put that would change nothing is skipped.',
  )
  return [
    ['admin-api.md', overview],
    ...groups.map(([tag, calls]) => [pathOf(tag), tagPage(tag, calls)] as const),
  ]
}

function pathOf(tag: string): string {
  return `admin-api/${anchor(tag)}.md`
}

function tagPage(tag: string, calls: readonly AdminCall[]): string {
  return page(
    `# ${tag} API`,
    'Calls of the [admin API](../admin-api.md). Bold parameters and fields are required, or always present. Besides the listed errors, a ' +
      'call can fail with general ones, such as `FORBIDDEN` or `NO_LEADER`: see [Errors](../errors.md).',
    tag === 'Definitions' ? kindSection() : '',
    ...calls.map(callSection),
  )
}

/** The generic calls of a kind that nodes serve. */
function callsOfKind(kind: Kind): readonly AdminCall[] {
  return Object.values(definitionContracts(kind)).flatMap(({ id, tag }) =>
    ADMIN_CALLS.filter(({ contract }) => contract.id === id && contract.tag === tag),
  )
}

function kindSection(): string {
  const rows = kindNames()
    .filter((kind) => callsOfKind(kind).length > 0)
    .map((kind) => {
      const calls = callsOfKind(kind)
      const roles = (method: string): string =>
        calls
          .find(({ contract }) => contract.route.startsWith(method))
          ?.description.replaceAll(/^For tokens of role |\.$/g, '') ?? 'none'
      const methods = calls.map(({ contract }) => code(contract.id)).join(', ')
      return [
        linkToKind(kind),
        code(`/v1/${kindSpecs()[kind].plural}`),
        methods,
        roles('GET'),
        roles('PUT'),
      ]
    })
  return page(
    '## Calls by kind',
    'These calls work like [listApis](#listapis), [getApi](#getapi), [putApi](#putapi), [patchApi](#patchapi) and [deleteApi](#deleteapi), with the path and the ' +
      '`spec` of their kind.',
    table(['kind', 'path', 'client methods', 'roles that read', 'roles that write'], rows),
  )
}

function linkToKind(kind: string): string {
  return `[${kind}](../definitions/${kind.toLowerCase()}.md)`
}

function callSection(call: AdminCall): string {
  const { contract, parameters = [], requestBody } = call
  const { id, errors = [] } = contract
  const need = usualNeed(contract)
  const right = need === 'open' ? '' : `${code(need.right)}${need.kind ? ` of ${need.kind}` : ''}. `
  const facts = [
    `- Permission: ${right}${call.description}`,
    `- Client: ${contract.isForConsole ? 'none. Only the console makes this call' : code(`client.${id}(${formatArgument(call)})`)}`,
    ...(methodAndPath(contract).method === 'GET'
      ? []
      : [`- Retry: ${RETRIES[repetitionOf(contract)]}`]),
  ]
  const parameterRows = parameters.map(
    ({ name, in: place, required = false, description = '', schema }) => [
      formatName(name, { isRequired: required }),
      place,
      plainType(schema),
      describe({ ...schema, description }),
    ],
  )
  const errorRows = [...new Set(errors)].map((each) => [
    code(each),
    String(ERROR_CODES[each].status),
    ERROR_CODES[each].title,
  ])
  return page(
    `## ${id}`,
    `${prose(contract.summary)}.`,
    block('http', contract.route),
    facts.join('\n'),
    titled('Parameters', ['name', 'in', 'type', 'description'], parameterRows),
    titled('Body', FIELD_HEAD, fieldRows(requestBody?.content['application/json']?.schema ?? {})),
    responseSection(call),
    titled('Errors', ['code', 'status', 'meaning'], errorRows),
  )
}

const FIELD_HEAD = ['field', 'type', 'description']

function titled(title: string, head: Row, rows: readonly Row[]): string {
  return rows.length === 0 ? '' : `**${title}**\n\n${table(head, rows)}`
}

/** The members of its argument that a method of the client needs. */
function formatArgument({ parameters = [], requestBody }: AdminCall): string {
  const parts = [
    ...(parameters.some((each) => each.in === 'path') ? ['params'] : []),
    ...(parameters.some((each) => each.in === 'query' && each.required) ? ['query'] : []),
    ...(requestBody?.required ? ['body'] : []),
  ]
  return parts.length === 0 ? '' : `{ ${parts.join(', ')} }`
}

function responseSection({ contract, response }: AdminCall): string {
  const statuses = [successStatus(contract), ...Object.keys(contract.otherResponses ?? {})].join(
    ' or ',
  )
  const [{ schema, 'x-itemSchema': line } = {}] = Object.values(response)
  const types = Object.keys(response).map(code).join(' or ') || 'no content'
  const rows = fieldRows(schema ?? line ?? {})
  return page(
    `**Response**: ${statuses}, ${types}${line ? '. Each line has the fields of its `type`' : ''}`,
    rows.length === 0 ? '' : table(FIELD_HEAD, rows),
  )
}

/** A row for each field at any depth. `seen` has the components around it, because some contain themselves. */
function fieldRows(schema: ApiSchema, prefix = '', seen: readonly string[] = []): readonly Row[] {
  const forms = listForms(schema, seen)
  const inside = [...seen, ...forms.flatMap(({ $ref }) => $ref ?? [])]
  const objects = forms.filter(({ properties }) => properties !== undefined)
  const fields = Map.groupBy(
    objects.flatMap(({ properties = {} }) => Object.entries(properties)),
    ([name]) => name,
  )
  return [...fields].flatMap(([name, variants]) => {
    const anyOf = variants.map(([, field]) => field)
    // Every write has it, so the overview describes its fields.
    if (prefix === '' && anyOf[0]?.description === ROLLOUT.description)
      return [
        [code(name), '[object](../admin-api.md#waiting-for-gateways)', ROLLOUT.description ?? ''],
      ]
    const isRequired = objects.every(({ required = [] }) => required.includes(name))
    const types = [...new Set(anyOf.map(formatType))].join(' or ')
    const isList = listForms({ anyOf }, inside).some(({ type }) => type === 'array')
    const about = anyOf.map(describe).find((text) => text !== '') ?? ''
    return [
      [formatName(prefix + name, { isRequired }), types, about],
      ...fieldRows({ anyOf }, `${prefix}${name}${isList ? '[]' : ''}.`, inside),
    ]
  })
}

/** Returns a schema with its alternatives, the items of its lists, and the components that have no page. */
function listForms(schema: ApiSchema, seen: readonly string[]): readonly ApiSchema[] {
  const { $ref, anyOf = [], oneOf = [], allOf = [], items } = schema
  const isOpened = $ref !== undefined && !seen.includes($ref) && linkTo($ref) === null
  const inner = [
    ...anyOf,
    ...oneOf,
    ...allOf,
    ...(typeof items === 'object' ? [items] : []),
    ...(isOpened ? [findComponent($ref)[1]] : []),
  ]
  return [schema, ...inner.flatMap((each) => listForms(each, seen))]
}

/** The link to the description of a component. Null: it has none. */
function linkTo(ref: string): string | null {
  const [name] = findComponent(ref)
  const kind = kindNames().find((each) => name === `${each}Spec`)
  return kind === undefined ? (SHARED[name] ?? null) : linkToKind(kind)
}

function formatType(schema: ApiSchema): string {
  const { $ref, anyOf = schema.oneOf, items } = schema
  if ($ref !== undefined) return linkTo($ref) ?? 'object'
  if (anyOf !== undefined) return [...new Set(anyOf.map(formatType))].join(' or ')
  if (typeof items === 'object' && (items.$ref ?? items.oneOf))
    return `list of ${formatType(items)}`
  return plainType(schema)
}

function formatName(name: string, { isRequired }: { readonly isRequired: boolean }): string {
  return isRequired ? `**${code(name)}**` : code(name)
}

function describe({ description = '', default: value }: ApiSchema): string {
  const text = JSON.stringify(value) ?? '""'
  const isShown = !['""', '[]'].includes(text) && !description.includes('Default')
  return `${prose(description)}${isShown ? ` Default ${code(text)}.` : ''}`.trim()
}
