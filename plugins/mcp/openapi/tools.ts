import { isObject, getOwnMember, asObject, type JsonObject } from 'raftway/content'
import { classifyHeader, METHOD_OVERRIDES, normalParameterName } from 'raftway/http'
import {
  compilePath,
  deref,
  listMedia,
  listSchemaParts,
  readOpenApi,
  type PathTemplate,
} from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { mapInSteps } from 'raftway/util'
import {
  allOperations,
  NAME_CHARS_MAX,
  READING,
  selectOperations,
  serverPath,
  splitPath,
  textIn,
  TOKEN,
  withHash,
  type ToolOperation,
} from './operations.ts'
import { Schemas, withRulesInWords, withSubtypes } from './schemas.ts'

/** Size of the list of tools of `mcp-from-openapi`, in which each tool repeats the schemas that it uses. @limit Other plugins */
const TOOL_LIST_BYTES_MAX = 4 * 1_024 * 1_024

export type Tool = {
  readonly operation: ToolOperation
  /** The path before that of the operation, without a trailing slash. */
  readonly base: string
  /** By the name of the argument. */
  readonly parameters: ReadonlyMap<string, JsonObject>
  /** The members of the body that are arguments, by the name of the argument. */
  readonly members: ReadonlyMap<string, string>
  /** The argument that is the whole body. Null: the other arguments are its members, or there is no body. */
  readonly bodyArgument: string | null
  readonly names: ReadonlySet<string>
  readonly required: readonly string[]
  /** Its entry in `tools/list`, as JSON. */
  readonly json: string
}

/** The tools of a document. */
export type Catalog = {
  readonly root: JsonObject
  readonly tools: ReadonlyMap<string, Tool>
  /** The paths of all operations in lower case, including those that are not tools, by method. */
  readonly paths: ReadonlyMap<string, readonly KnownPath[]>
  /** Whether arguments must not set a header or a query parameter. */
  readonly isReserved: (place: unknown, name: string) => boolean
}

type ToolOptions = {
  readonly openapi: string
  readonly tools?: readonly string[] | undefined
  readonly basePath?: string | undefined
}
type CredentialNames = Readonly<Record<'headers' | 'parameters', readonly string[]>>
type KnownPath = { readonly method: string; readonly path: string; readonly template: PathTemplate }

/** The tools of a document, or its issues. */
export type CatalogResult =
  | ({ readonly ok: true } & Catalog)
  | { readonly ok: false; readonly issues: readonly Issue[] }

/** Credentials, identity, and what the gateway sets for each call. Underscores count as hyphens. */
const RESERVED_HEADERS =
  /^(?:authorization|cookie|x-api-key|signature(?:-input)?|dpop|origin|referer|trace(?:parent|state)|accept(?:-encoding)?|content-(?:type|encoding)|destination|x-consumer-.*)$/

/** Creates the tools. `credentials` are those of the route. Yields often, because a large document would block the process. */
export function* readTools(
  options: ToolOptions,
  credentials: CredentialNames = { headers: [], parameters: [] },
): Generator<undefined, CatalogResult> {
  const read = yield* readOpenApi(options.openapi)
  if (!read.ok) return read
  const { root } = read.openApi
  const { exposed, issues } = yield* selectOperations(read.openApi, options.tools)
  if (exposed === null || issues.length > 0) return { ok: false, issues }
  const isReserved = reservedIn(root, credentials)
  const tools = new Map<string, Tool>()
  let bytes = 0
  for (const operation of exposed) {
    const base = options.basePath?.replace(/\/$/, '') ?? serverPath(root, operation)
    const tool = yield* buildTool(operation, base, { root, isReserved })
    tools.set(operation.name, tool)
    bytes += Buffer.byteLength(tool.json)
    if (bytes > TOOL_LIST_BYTES_MAX) {
      const message = `results in more than ${TOOL_LIST_BYTES_MAX} bytes of tools (TOOL_LIST_BYTES_MAX): list fewer operations in tools`
      return { ok: false, issues: [{ path: '', message }] }
    }
    yield
  }
  const known = yield* mapInSteps(allOperations(read.openApi), (line): KnownPath => {
    const [method = '', path = ''] = line.split(/ (.*)/s)
    return {
      method,
      path,
      template: compilePath(
        splitPath(path)
          .path.toLowerCase()
          .replace(/(.)\/$/, '$1'),
      ),
    }
  })
  return { ok: true, root, tools, isReserved, paths: Map.groupBy(known, ({ method }) => method) }
}

function reservedIn(root: JsonObject, credentials: CredentialNames): Catalog['isReserved'] {
  const schemes = Object.values(asObject(getOwnMember(root['components'], 'securitySchemes')))
  const namesIn = (place: string, more: readonly string[]): ReadonlySet<string> => {
    const own = schemes.map((each) => deref(root, each)).filter((each) => each?.['in'] === place)
    return new Set([...own.map((each) => textIn(each, 'name')), ...more].map(normalParameterName))
  }
  const headers = namesIn('header', [...credentials.headers, ...METHOD_OVERRIDES])
  const parameters = namesIn('query', [...credentials.parameters, 'access_token', '_method'])
  return (place, given) => {
    const name = normalParameterName(given)
    if (place !== 'header') return place === 'query' && parameters.has(name)
    const isOfGateway = RESERVED_HEADERS.test(name) || classifyHeader(name) !== 'other'
    return isOfGateway || headers.has(name) || !TOKEN.test(given)
  }
}

function* buildTool(
  operation: ToolOperation,
  base: string,
  { root, isReserved }: Pick<Catalog, 'root' | 'isReserved'>,
): Generator<undefined, Tool> {
  const schemas = new Schemas(root, '#/$defs/', withRulesInWords)
  const properties = new Map<string, JsonObject>()
  const parameters = new Map<string, JsonObject>()
  const bodyMembers = new Map<string, string>()
  const required: string[] = []
  // A name that is valid as it is keeps precedence over one that was changed.
  const valid = new Set(operation.parameters.map((each) => textIn(each, 'name')))
  const add = (wanted: string, place: string, schema: JsonObject, isRequired: boolean): string => {
    const name = argumentName(
      wanted,
      place,
      (each) => properties.has(each) || (each !== wanted && valid.has(each)),
    )
    properties.set(name, schema)
    if (isRequired) required.push(name)
    return name
  }
  for (const parameter of operation.parameters) {
    const [name = '', place = '', description] = ['name', 'in', 'description'].map((each) =>
      textIn(parameter, each),
    )
    if (isReserved(place, name)) continue
    const { schema: given } = listMedia(root, parameter)[0]?.[1] ?? parameter
    const schema = schemas.convert(description ? { ...asObject(given), description } : given)
    parameters.set(
      add(name, place, schema, place === 'path' || parameter['required'] === true),
      parameter,
    )
  }
  const { body, method, name } = operation
  let bodyArgument: string | null = null
  const object = resolveBody(root, body?.schema)
  if (body !== null && isFlat(object, properties)) {
    const { properties: members, required: needed } = schemas.convert(object)
    for (const member of Object.keys(asObject(members))) valid.add(member)
    for (const [member, schema] of Object.entries(asObject(members))) {
      const isRequired = body.required && [needed].flat().includes(member)
      bodyMembers.set(add(member, 'body', asObject(schema), isRequired), member)
    }
  } else if (body !== null) {
    bodyArgument = add('body', 'body', schemas.convert(body.schema), body.required)
  }
  const $defs = yield* schemas.definitions()
  const json = JSON.stringify({
    name,
    ...describeTool(operation),
    inputSchema: {
      type: 'object',
      properties: Object.fromEntries(properties),
      ...(required.length > 0 && { required }),
      additionalProperties: false,
      ...(Object.keys($defs).length > 0 && { $defs }),
    },
    annotations: buildHints(method),
  })
  return {
    operation,
    base,
    parameters,
    members: bodyMembers,
    bodyArgument,
    names: new Set(properties.keys()),
    required,
    json,
  }
}

/**
 * Returns a free name within `[a-zA-Z0-9_.-]{1,64}`: `page[size]` becomes `page_size`. Anthropic's API refuses a whole request if one
 * argument of one tool has another name.
 */
function argumentName(wanted: string, place: string, isTaken: (name: string) => boolean): string {
  const plain =
    wanted
      .split(/[^\w.-]+/)
      .filter(Boolean)
      .join('_') || place
  let name = plain
  for (let tries = 0; name.length > NAME_CHARS_MAX || isTaken(name); tries++)
    name = tries === 0 ? `${plain}__${place}` : withHash(plain, `${wanted} ${place} ${tries}`)
  return name
}

function describeTool({ method, path, value }: ToolOperation): object {
  const [summary, description] = ['summary', 'description'].map((each) =>
    textIn(value, each).trim(),
  )
  return {
    title: summary || undefined,
    description:
      [...new Set([summary, description])].filter(Boolean).join('\n\n') || `${method} ${path}`,
  }
}

/** Even a POST may destroy something, such as `POST /orders/1/cancel`. */
function buildHints(method: string): object {
  const isReading = READING.includes(method)
  return {
    readOnlyHint: isReading,
    destructiveHint: !isReading,
    idempotentHint: isReading || method === 'PUT' || method === 'DELETE',
  }
}

/** Resolves the schema of a body. Null if that would drop members that are described beside its `$ref`. */
function resolveBody(root: JsonObject, schema: unknown): JsonObject | null {
  const chain = listSchemaParts(root, schema, [])
  if (chain.some(({ $ref, properties }) => $ref && properties)) return null
  return withSubtypes(root, chain.at(-2)) ?? deref(root, schema)
}

/** Whether the members of a body can stand beside the parameters, which models find easier. */
function isFlat(schema: JsonObject | null, taken: ReadonlyMap<string, unknown>): boolean {
  const { properties, additionalProperties, patternProperties, allOf, anyOf, oneOf } = schema ?? {}
  const isOpen = Boolean(additionalProperties || patternProperties || allOf || anyOf || oneOf)
  return isObject(properties) && !isOpen && !Object.keys(properties).some((name) => taken.has(name))
}
