import { hash } from 'node:crypto'
import { getOwnMember, asObject, type JsonObject } from 'raftway/content'
import { isJsonType } from 'raftway/http'
import {
  basePath,
  deref,
  listMedia,
  listParameters,
  type OpenApi,
  type Operation,
} from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { ISSUES_MAX } from 'raftway/util'
import { toolMatcher } from '../operation.ts'

/** An operation that becomes a tool. Its parameters and its body are as in the document, with references resolved. */
export type ToolOperation = Operation & {
  readonly name: string
  readonly parameters: readonly JsonObject[]
  /** The media type that is sent, and its schema. Null: the request has no body. */
  readonly body: {
    readonly type: string
    readonly schema: unknown
    readonly encoding: unknown
    readonly required: boolean
  } | null
}

/** The methods that change nothing (RFC 9110 9.2.1). */
export const READING = ['GET', 'HEAD', 'QUERY']

/** Model APIs accept no longer names of tools or arguments. */
export const NAME_CHARS_MAX = 64
/** Parameters and media types of all tools of `mcp-from-openapi`. Operations may share them, and each counts. @limit Other plugins */
const TOOL_INPUTS_MAX = 50_000
/** The syntax of a method, and of the name of a header (RFC 9110 5.6.2). */
export const TOKEN = /^[\w!#$%&'*+^`|~.-]+$/
/** The media types of forms, the simpler one first. */
export const FORMS = ['application/x-www-form-urlencoded', 'multipart/form-data']

/** Returns the operations that `tools` selects. An entry that matches none is an issue, and so is an empty result. Null: they are too large. */
export function* selectOperations(
  { operations, root }: OpenApi,
  tools: readonly string[] | undefined,
): Generator<
  undefined,
  { readonly exposed: readonly ToolOperation[] | null; readonly issues: Issue[] }
> {
  const taken = new Set<string>()
  const named = operations.map((operation) => {
    const { method, path, value } = operation
    const { operationId: id } = value
    const line = `${method} ${path}`
    const ofPath = `${method.toLowerCase()}${path.replaceAll(/[{}]/g, '')}`
    let name = toolName(typeof id === 'string' && id !== '' ? id : ofPath)
    if (taken.has(name)) name = withHash(name, line)
    taken.add(name)
    return { ...operation, name, line }
  })
  const chosen = new Set<(typeof named)[number]>()
  const issues: Issue[] = []
  for (const entry of tools ?? READING.map((method) => `${method} *`)) {
    const asName = entry.endsWith('*') ? `${cleaned(entry.slice(0, -1))}*` : toolName(entry)
    const isLine = /^[A-Z]+ [/*]/.test(entry)
    const matches = toolMatcher([isLine ? entry : asName])
    const found = named.filter(({ line, name }) => matches(isLine ? line : name))
    for (const each of found) chosen.add(each)
    if (found.length === 0 && tools !== undefined && issues.length < ISSUES_MAX) {
      const remedy = 'write an operationId, or a method and a path such as "POST /pets"'
      issues.push({ path: '', message: `has no operation for "${entry}" in tools: ${remedy}` })
    }
    yield
  }
  if (chosen.size === 0 && tools === undefined)
    issues.push({ path: '', message: 'has no operation that only reads: list others in tools' })
  const exposed: ToolOperation[] = []
  let inputs = 0
  for (const each of named.filter((operation) => chosen.has(operation))) {
    inputs += inputCount(root, each)
    if (inputs > TOOL_INPUTS_MAX) {
      const message = `has more than ${TOOL_INPUTS_MAX} parameters and media types in its tools (TOOL_INPUTS_MAX): list fewer operations in tools`
      return { exposed: null, issues: [{ path: '', message }] }
    }
    if ((!TOKEN.test(each.method) || each.method === 'CONNECT') && issues.length < ISSUES_MAX)
      issues.push({
        path: each.place,
        message: 'has a method that cannot be sent: omit it from tools',
      })
    exposed.push({ ...each, parameters: mergeParameters(root, each), body: readBody(root, each) })
    yield
  }
  return { exposed, issues }
}

function inputCount(root: JsonObject, { item, value }: Operation): number {
  const types = Object.keys(asObject(deref(root, value['requestBody'])?.['content']))
  return [types, item['parameters'] ?? [], value['parameters'] ?? []].flat().length
}

function cleaned(text: string): string {
  return text.replaceAll(/[^\w-]+/g, '_')
}

function toolName(text: string): string {
  const name = cleaned(text)
  return name.length > NAME_CHARS_MAX ? withHash(name, name) : name
}

/** Shortens a name, and ends it with a hash of `unique`. */
export function withHash(name: string, unique: string): string {
  return `${name.slice(0, NAME_CHARS_MAX - 9)}_${hash('sha256', unique).slice(0, 8)}`
}

/** Returns the parameters that arguments can set. Each `{name}` in the path is one, declared or not. */
function mergeParameters(root: JsonObject, operation: Operation): readonly JsonObject[] {
  const [path] = operation.templates
  const names = Array.from(path.matchAll(/\{([^{}]*?)\+?\}/g), ([, name]) => name)
  const implied = names.map((name) => ({ name, in: 'path', schema: { type: 'string' } }))
  const found = new Map<string, JsonObject>()
  // The path already has these query parameters.
  const fixed = new URLSearchParams(splitPath(path).query)
  const declared = listParameters(operation, (each) => deref(root, each)).values()
  for (const parameter of [...implied, ...declared].map(asObject)) {
    const { name, in: place } = parameter
    if (typeof name !== 'string') continue
    const isFixed = place === 'query' && fixed.has(name)
    if ((place === 'path' || isFixed) && names.includes(name))
      found.set(`path ${name}`, { ...parameter, in: 'path' })
    else if ((place === 'query' && !isFixed) || place === 'header' || place === 'querystring')
      found.set(`${place} ${name}`, parameter)
  }
  return [...found.values()]
}

function readBody(root: JsonObject, { method, value }: Operation): ToolOperation['body'] {
  const { required } = deref(root, value['requestBody']) ?? {}
  const content = new Map(listMedia(root, value['requestBody']))
  const types = [...content.keys()]
  const type =
    types.find((each) => isJsonType(bareType(each))) ??
    FORMS.find((each) => types.includes(each)) ??
    types[0]
  if (type === undefined || method === 'GET' || method === 'HEAD') return null
  const { schema, encoding } = content.get(type) ?? {}
  return { type, schema, encoding, required: required === true }
}

/** Some documents tell operations apart by a query in their path, which is sent, or by a fragment, which is not. */
export function splitPath(template: string): { readonly path: string; readonly query: string } {
  const [, path = '', query = ''] = /^([^?#]*)\??([^#]*)/.exec(template) ?? []
  return { path, query }
}

/** Returns a media type in lower case, without parameters. */
export function bareType(type: string): string {
  return type.replace(/;.*/s, '').trim().toLowerCase()
}

/** Returns the path of an operation's first server, with the defaults of its variables. Empty: none. */
export function serverPath(root: JsonObject, { item, value }: Operation): string {
  const servers = [value, item, root].map((each) => each['servers']).find(Array.isArray)
  const { url, variables } = asObject(servers?.[0])
  if (typeof url !== 'string') return ''
  return basePath(url, variables).replaceAll(/\{([^{}]*)\}/g, (_all, name: string) =>
    textIn(getOwnMember(variables, name), 'default'),
  )
}

/** Returns a member that is a string, else an empty text. */
export function textIn(holder: unknown, name: string): string {
  const value = getOwnMember(holder, name)
  return typeof value === 'string' ? value : ''
}

/** Where a reduced document lists operations that are not tools, as `GET /path`. */
export const OTHERS = 'x-other-operations'

/** Returns all operations that the document had before it was reduced, as `GET /path`. */
export function allOperations({ operations, root }: OpenApi): readonly string[] {
  const others = [root[OTHERS]].flat().filter((each) => typeof each === 'string')
  return [...operations.flatMap(operationLines), ...others]
}

/** Returns what an operation serves, as `GET /path` with canonical paths. */
export function operationLines({ method, templates }: Operation): readonly string[] {
  return templates.map((path) => `${method} ${path}`)
}
