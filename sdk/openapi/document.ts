import type { Issue } from '#shared/base/errors.ts'
import { sizeOfJson } from '../content/json-size.ts'
import { ISSUES_MAX, PATH_CHARS_MAX } from '#shared/base/bounds.ts'
import { BadJson, parseJsonInSteps } from '#shared/text/json-in-steps.ts'
import { isObject, getOwnMember, type JsonObject } from '#shared/text/json.ts'
import { listParameters, listPathOperations } from './operation.ts'
import { compilePath, listTemplates, type PathTemplate } from './path-template.ts'
import { deref, indexInheritance } from './references.ts'

/** Arrays and objects in an OpenAPI document. @limit Request validation */
const OPENAPI_LISTS_MAX = 100_000
/** Servers of an OpenAPI document. @limit Request validation */
const OPENAPI_SERVERS_MAX = 2_000
const OPENAPI_BASE_PATHS_MAX = 20
/** Paths of an OpenAPI document, counted once for each base path of its servers. @limit Request validation */
const OPENAPI_PATHS_MAX = 2_500
/** In a longer list, no parameter is inspected for its effect on the path. */
const INSPECTED_PARAMETERS_MAX = 500

/** An OpenAPI document of version 3. Schemas, parameters and responses are still as they were written. */
export type OpenApi = {
  readonly version: '3.0' | '3.1' | '3.2'
  readonly root: JsonObject
  /** Whether schemas may have identifiers other than their locations: `$id` or `$anchor`. */
  readonly hasAnchors: boolean
  /** In the order of the document. */
  readonly operations: readonly Operation[]
  /** By number of segments, which is Infinity with a catch-all parameter. The most specific template comes first. */
  readonly paths: ReadonlyMap<number, readonly ServedPath[]>
}

/** An operation of a document: one method of one path. */
export type Operation = {
  /** In upper case: `GET`, or as `additionalOperations` names it. */
  readonly method: string
  /** As the document writes it: `/pets/{id}`. */
  readonly path: string
  /** The paths that it serves: see `listTemplates`. */
  readonly templates: readonly [string, ...string[]]
  /** The operation itself: `parameters`, `requestBody`, `responses` … */
  readonly value: JsonObject
  /** The object of its path, which may have `parameters` for all operations. */
  readonly item: JsonObject
  /** Its location in the document, such as `paths./pets.get`. */
  readonly place: string
}

/** A path of the document below the path of one of its servers. */
type ServedPath = {
  readonly template: PathTemplate
  /** By method. */
  readonly operations: Map<string, Operation>
}

export type OpenApiResult = { readonly ok: true; readonly openApi: OpenApi } | ReadFailure
type ReadFailure = { readonly ok: false; readonly issues: readonly Issue[] }

const NO_SERVERS: readonly unknown[] = []
const NO_BASES: ReadonlySet<string> = new Set()

/**
 * Parses the JSON text of a document. Issue paths are relative to the document. Yields periodically, because large documents would
 * block the process for too long. `listsMax` is for callers that only reduce a document.
 */
export function* readOpenApi(
  text: string,
  listsMax = OPENAPI_LISTS_MAX,
): Generator<undefined, OpenApiResult> {
  const { lists } = sizeOfJson(Buffer.from(text))
  if (lists > listsMax)
    return refused('', `has more than ${listsMax} lists and objects (OPENAPI_LISTS_MAX)`)
  const read = yield* readRoot(text)
  if (!read.ok) return read
  const hasAnchors = /"\$(id|anchor|dynamicAnchor)"/.test(text)
  if (text.includes('"discriminator"')) yield* indexInheritance(read.root)
  return yield* new DocumentReader({ root: read.root, version: read.version, hasAnchors }).read()
}

/** Parses a document, and checks only its version. Yields often. */
export function* readRoot(
  text: string,
): Generator<undefined, ReadFailure | ({ readonly ok: true } & Pick<OpenApi, 'root' | 'version'>)> {
  yield
  let root: unknown
  try {
    root = yield* parseJsonInSteps(text)
  } catch (error) {
    if (!(error instanceof BadJson)) throw error
    return refused('', faultWords(text, error))
  }
  yield
  if (!isObject(root)) return refused('', strangerWords(root))
  const version = /^3\.([012])(\.|$)/.exec(String(root['openapi']))?.[1]
  if (version === undefined) return refused('openapi', versionWords(root))
  return { ok: true, root, version: `3.${version}` as OpenApi['version'] }
}

function refused(path: string, message: string): ReadFailure {
  return { ok: false, issues: [{ path, message }] }
}

function faultWords(text: string, { at, message }: BadJson): string {
  if (at === null) return message
  const lines = text.slice(0, at).split('\n')
  return `line ${lines.length}, column ${(lines.at(-1) ?? '').length + 1}: ${message}`
}

function strangerWords(root: unknown): string {
  const isFile = typeof root === 'string' && /^\S+\.(ya?ml|json)$/.test(root)
  if (isFile) return `is the name of a file: write {file: ${root}}`
  return 'is not an OpenAPI document: it must be an object'
}

function versionWords(root: JsonObject): string {
  if (root['swagger'] !== undefined)
    return 'is missing: this is Swagger 2.0. Convert the document to OpenAPI 3 first'
  return root['openapi'] === undefined
    ? 'is missing: it specifies the version, such as 3.1.0'
    : 'must be a version from 3.0 to 3.2'
}

class DocumentReader {
  readonly #given: Pick<OpenApi, 'root' | 'version' | 'hasAnchors'>
  readonly #root: JsonObject
  readonly #issues: Issue[] = []
  readonly #operations: Operation[] = []
  readonly #served = new Map<string, ServedPath>()
  #serverCount = 0
  readonly #bases = new Map<readonly unknown[], ReadonlySet<string>>()

  constructor(given: Pick<OpenApi, 'root' | 'version' | 'hasAnchors'>) {
    this.#given = given
    this.#root = given.root
  }

  *read(): Generator<undefined, OpenApiResult> {
    const { paths = {} } = this.#root
    if (!isObject(paths)) return refused('paths', 'must be an object')
    for (const [path, item] of Object.entries(paths)) {
      yield
      if (!path.startsWith('/')) continue
      if (path.length > PATH_CHARS_MAX) {
        this.#issue(
          'paths',
          `has a path with more than ${PATH_CHARS_MAX} characters (PATH_CHARS_MAX)`,
        )
        continue
      }
      const value = deref(this.#root, item)
      if (value !== null) yield* this.#readItem(path, value)
      else this.#issue(`paths.${path}`, 'must be an object, or the $ref of one in this document')
      if (this.#served.size > OPENAPI_PATHS_MAX) {
        const bound = `${OPENAPI_PATHS_MAX} (OPENAPI_PATHS_MAX)`
        return refused('paths', `has more than ${bound} paths, counted for each server`)
      }
    }
    if (this.#issues.length > 0) return { ok: false, issues: this.#issues }
    const openApi = {
      ...this.#given,
      operations: this.#operations,
      paths: bySegments(this.#served.values()),
    }
    return { ok: true, openApi }
  }

  *#readItem(path: string, item: JsonObject): Generator<undefined, void> {
    for (const { method, field, value } of listPathOperations(item, this.#given.version)) {
      yield
      const place = `paths.${path}.${field}`
      if (isObject(value)) this.#readOperation({ method, path, item, place, value })
      else this.#issue(place, 'must be an object')
    }
  }

  #readOperation(at: Omit<Operation, 'templates'>): void {
    const { item, path, value } = at
    if (this.#operations.length >= OPENAPI_PATHS_MAX) {
      return this.#issue(
        'paths',
        `have more than ${OPENAPI_PATHS_MAX} operations (OPENAPI_PATHS_MAX)`,
      )
    }
    const isInspected =
      path.includes('{') &&
      [item, value].every(
        ({ parameters }) =>
          !Array.isArray(parameters) || parameters.length <= INSPECTED_PARAMETERS_MAX,
      )
    const parameters = isInspected ? listParameters(at, (each) => deref(this.#root, each)) : []
    const operation = { ...at, templates: listTemplates(path, [...parameters.values()]) }
    this.#operations.push(operation)
    const servers = [value['servers'], item['servers'], this.#root['servers']].find(Array.isArray)
    for (const base of this.#basesOf(servers ?? NO_SERVERS))
      for (const [variant, each] of operation.templates.entries())
        this.#serve(base + each, variant, operation)
  }

  /** Most operations have the same servers. */
  #basesOf(servers: readonly unknown[]): ReadonlySet<string> {
    const known = this.#bases.get(servers)
    if (known !== undefined) return known
    this.#serverCount += servers.length
    if (this.#serverCount > OPENAPI_SERVERS_MAX) {
      this.#issue('servers', `are more than ${OPENAPI_SERVERS_MAX} in total (OPENAPI_SERVERS_MAX)`)
      return NO_BASES
    }
    const bases = basePaths(servers)
    if (bases.size > OPENAPI_BASE_PATHS_MAX) {
      const bound = `${OPENAPI_BASE_PATHS_MAX} different paths (OPENAPI_BASE_PATHS_MAX)`
      this.#issue('servers', `have more than ${bound}`)
      return NO_BASES
    }
    this.#bases.set(servers, bases)
    return bases
  }

  /** `/a` as a variant of `/a/{id}?` ranks after a path `/a` of the document. */
  #serve(path: string, variant: number, operation: Operation): void {
    const known = this.#served.get(variant + path)
    if (known !== undefined) {
      known.operations.set(operation.method, operation)
      return
    }
    const template = compilePath(path)
    const operations = new Map([[operation.method, operation]])
    this.#served.set(variant + path, {
      template: { ...template, rank: template.rank + variant },
      operations,
    })
  }

  #issue(path: string, message: string): void {
    if (this.#issues.length < ISSUES_MAX) this.#issues.push({ path, message })
  }
}

function bySegments(served: Iterable<ServedPath>): OpenApi['paths'] {
  const paths = new Map<number, ServedPath[]>()
  for (const path of served) {
    const length = path.template.catchAllAt === null ? path.template.segments.length : Infinity
    const others = paths.get(length)
    if (others === undefined) paths.set(length, [path])
    else others.push(path)
  }
  for (const group of paths.values())
    group.sort((a, b) => (a.template.rank < b.template.rank ? -1 : 1))
  return paths
}

/**
 * The paths of servers, each without a trailing slash. The empty path is always among them, because a gateway may remove the path of
 * the server.
 */
function basePaths(servers: readonly unknown[]): ReadonlySet<string> {
  const paths = new Set<string>()
  for (const server of servers) {
    const url = getOwnMember(server, 'url')
    if (typeof url === 'string') paths.add(basePath(url, getOwnMember(server, 'variables')))
  }
  return paths.add('')
}

/** The path of a server, without a trailing slash. A variable stands for one segment or a part of it. It may also stand for a whole URL. */
export function basePath(url: string, variables: unknown): string {
  const filled = url.replaceAll(/\{([^{}]*)\}/g, (variable, name: string) => {
    const given = getOwnMember(getOwnMember(variables, name), 'default')
    return typeof given === 'string' && given.includes('/') ? given : variable
  })
  const path = filled.replace(/^([a-z][a-z0-9+.-]*:)?\/\/[^/?#]*/i, '').replace(/[?#].*$/s, '')
  const bare = path
    .slice(0, PATH_CHARS_MAX)
    .replace(/^\.?\/*/, '')
    .replace(/\/+$/, '')
  return bare === '' ? '' : `/${bare}`
}
