import { isObject, getOwnMember, parseJsonBody, type JsonObject } from 'raftway/content'
import { badRequest } from './refusal.ts'

/** One operation as a client requests it (GraphQL over HTTP, "Request Parameters"). */
export type Parameters = {
  /** Null: the request has only an id or a hash. */
  readonly query: string | null
  /** Empty: none. */
  readonly operationName: string
  readonly variables: JsonObject
  /** The variables were JSON in a string, which some servers read and others ignore. */
  readonly areVariablesText: boolean
  /** The id of a persisted query. Null: none. */
  readonly id: string | null
  /** The hash of an automatic persisted query. Null: none. */
  readonly hash: string | null
  /** All members, as sent. */
  readonly members: JsonObject
}

/** The names under which servers expect the id of a persisted query, next to `query` or in `extensions`. */
const ID_NAMES = ['documentId', 'doc_id', 'id', 'operationId', 'queryId']

/** The parameters that decide what a server runs. */
export const DECIDING = ['query', 'operationName', 'variables', 'extensions', ...ID_NAMES]
const IN_EXTENSIONS = ['persistedQuery', ...ID_NAMES]
/** urql adds `miss` when it sends the text for an unknown hash. */
const IN_PERSISTED = ['version', 'sha256Hash', 'miss']
const NO_MEMBERS: JsonObject = {}
/** A string, a bracket or a comma in JSON. */
const STRUCTURE = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},]/g

/** Parses JSON that all servers read the same way. Otherwise throws a Refusal that begins with `subject`. */
export function parseStrictly(bytes: Buffer, subject: string): unknown {
  const parsed = parseJsonBody(bytes)
  if ('fault' in parsed) throw badRequest(`${subject} ${parsed.fault}`)
  if (parsed.values.length > 1) throw badRequest(`${subject} has a duplicate name in an object`)
  return parsed.values[0]
}

/**
 * Throws a Refusal if a name is another spelling of one of `known`. Servers in Go and .NET ignore case. Those in PHP and Ruby ignore
 * leading spaces, and read `variables[a]` as a member of `variables`. URLSearchParams ignores a leading `?`.
 */
export function checkSpelling(names: readonly string[], known: readonly string[]): void {
  for (const name of names) {
    if (known.includes(name)) continue
    const folded = fold(name)
    const meant = known.find((each) => each.length >= folded.length && fold(each) === folded)
    if (meant !== undefined) throw badRequest(`"${meant}" must be spelled exactly like this`)
  }
}

/** Upper case first: Unicode has letters beyond ASCII whose upper case is in ASCII. */
function fold(name: string): string {
  const [, word = ''] = /^[\s[\]?]*([^[\]\0]{0,32})/.exec(name) ?? []
  return word
    .toUpperCase()
    .toLowerCase()
    .replaceAll(/[\s._-]/g, '')
}

/** Reads the parameters of one operation. Throws a Refusal if they are malformed or ambiguous. */
export function readParameters(members: unknown): Parameters {
  if (!isObject(members)) throw badRequest('a GraphQL request must be a JSON object')
  const names = Object.keys(members)
  if (names.length > PARAMETERS_MAX) throw badRequest(TOO_MANY)
  checkSpelling(names, DECIDING)
  const extensions = objectIn(members, 'extensions')
  const extensionNames = Object.keys(extensions)
  if (extensionNames.length > PARAMETERS_MAX) throw badRequest(TOO_MANY)
  checkSpelling(extensionNames, IN_EXTENSIONS)
  const persisted = objectIn(extensions, 'persistedQuery')
  const hash = textIn(persisted, 'sha256Hash')
  if (persisted !== NO_MEMBERS) checkPersisted(persisted, hash)
  return {
    query: textIn(members, 'query') || null,
    operationName: textIn(members, 'operationName') ?? '',
    variables: parseVariables(members['variables']),
    areVariablesText: typeof members['variables'] === 'string',
    id: idIn(members, names) ?? idIn(extensions, extensionNames),
    hash,
    members,
  }
}

/** Some servers ignore parameters beyond a limit of their own. */
export const PARAMETERS_MAX = 64
const TOO_MANY = `the request has more than ${PARAMETERS_MAX} parameters or extensions`

function checkPersisted(persisted: JsonObject, hash: string | null): void {
  if (hash === null || Object.keys(persisted).some((name) => !IN_PERSISTED.includes(name)))
    throw badRequest('persistedQuery must have only the members version and sha256Hash')
}

/**
 * Returns the members to replace, so that a server runs `query` and looks up nothing. Undefined removes a member.
 */
export function editsFor({ members }: Parameters, query: string): JsonObject {
  const kept = Object.entries(objectIn(members, 'extensions')).filter(
    ([name]) => !IN_EXTENSIONS.includes(name),
  )
  const extensions = kept.length === 0 ? undefined : Object.fromEntries(kept)
  return { ...Object.fromEntries(ID_NAMES.map((name) => [name, undefined])), query, extensions }
}

/** Replaces members in the well-formed text of a JSON object. The others keep their text, so long numbers keep their digits. */
export function editJson(text: string, edits: JsonObject): string {
  const kept = splitJson(text).filter((member) => !Object.hasOwn(edits, memberName(member)))
  return `{${[...kept, JSON.stringify(edits).slice(1, -1)].filter((each) => each !== '').join(',')}}`
}

/** Returns the name in the text of a JSON member. */
export function memberName(member: string): string {
  return String(JSON.parse(/"[^"\\]*(?:\\.[^"\\]*)*"/.exec(member)?.[0] ?? '""'))
}

/** Splits the well-formed text of a JSON object or list into the texts of its members. */
export function splitJson(text: string): readonly string[] {
  const parts: string[] = []
  let [depth, from] = [0, 0]
  for (const { 0: token, index } of text.matchAll(STRUCTURE)) {
    if (token === '{' || token === '[') from = ++depth === 1 ? index + 1 : from
    else if (token === ',' ? depth === 1 : !token.startsWith('"') && --depth === 0) {
      parts.push(text.slice(from, index))
      from = index + 1
    }
  }
  return parts
}

/** Older clients send a string, and PHP encodes an empty object as a list. */
function parseVariables(given: unknown): JsonObject {
  const value =
    typeof given === 'string' ? parseStrictly(Buffer.from(given || 'null'), 'variables') : given
  if (isObject(value)) return value
  if (value === undefined || value === null || (Array.isArray(value) && value.length === 0))
    return NO_MEMBERS
  throw badRequest('variables must be an object')
}

function idIn(members: JsonObject, names: readonly string[]): string | null {
  const name = names.find((each) => ID_NAMES.includes(each) && members[each] !== null)
  if (name === undefined) return null
  const id = members[name]
  return typeof id === 'number' ? String(id) : textIn(members, name)
}

function textIn(members: JsonObject, name: string): string | null {
  const value = getOwnMember(members, name) ?? null
  if (value === null || typeof value === 'string') return value
  throw badRequest(`${name} must be a string`)
}

function objectIn(members: JsonObject, name: string): JsonObject {
  const value = getOwnMember(members, name) ?? NO_MEMBERS
  if (isObject(value)) return value
  throw badRequest(`${name} must be an object`)
}
