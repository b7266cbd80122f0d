import { LineCounter, parseDocument } from 'yaml'
import { deref, listPathOperations } from 'raftway/openapi'
import { describeError } from '#shared/base/errors.ts'
import { isObject, getOwnMember, type JsonObject } from '#shared/text/json.ts'
import { withoutSource, yamlFaults } from '#shared/text/yaml-message.ts'
import { ImportFault, type ImportInput } from '../source.ts'

/** An OpenAPI document, of version 2.0 to 3.2. */
export type ApiDocument = {
  /** The name of its file, or its URL. */
  readonly name: string
  readonly version: '2.0' | '3.0' | '3.1' | '3.2'
  readonly root: JsonObject
  /** Prefixes a location with the file name if there are several files. */
  readonly placeOf: (place: string) => string
}

/** An operation, with the object of its path. */
export type Operation = {
  /** As the document writes it: `/pets/{id}`. */
  readonly path: string
  /** As clients send it. Null: all methods that no other operation has. */
  readonly method: string | null
  readonly value: JsonObject
  readonly item: JsonObject
  /** `paths./pets/{id}.get`. */
  readonly place: string
  /** The path cannot be read, so its protection is unknown. */
  readonly isLost?: boolean
}

const ANY_METHOD = 'x-amazon-apigateway-any-method'
const ALIASES_MAX = 1_000

/** Reads JSON or YAML. Throws ImportFault for anything else. */
export function parseText(name: string, text: string): unknown {
  if (/^\s*\{\s*["}]/.test(text)) {
    try {
      return JSON.parse(text)
    } catch {
      // The YAML parser reports the location of the error.
    }
  }
  const lineCounter = new LineCounter()
  const document = parseDocument(text, { lineCounter, prettyErrors: false, merge: true })
  const [fault] = yamlFaults(text, document)
  if (fault !== undefined) {
    const { line, col } = lineCounter.linePos(fault.at)
    throw new ImportFault(name, `line ${line}, column ${col}: ${fault.message}`)
  }
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX })
  } catch (error) {
    throw new ImportFault(name, withoutSource(describeError(error)))
  }
}

/**
 * Returns the documents among the files. Other files are parts that documents refer to. Throws ImportFault if there is no
 * document, or one that is not for this importer.
 */
export function documentsIn(files: ImportInput['files']): readonly ApiDocument[] {
  const hasOne = files.length === 1
  const documents = files.flatMap(({ name, text }) => {
    const root = parseText(name, text)
    const isDocument = isObject(root) && ('openapi' in root || 'swagger' in root)
    if (!isDocument && !hasOne) return []
    const placeOf = (place: string): string => (hasOne ? place : `${name}#${place}`)
    if (!isObject(root))
      throw new ImportFault(name, 'is not an OpenAPI document: it must be an object')
    return [{ name, root, placeOf, version: detectVersion(root, placeOf) }]
  })
  if (documents.length === 0) {
    throw new ImportFault(files[0]?.name ?? '.', 'contains no document with `openapi` or `swagger`')
  }
  return documents
}

function detectVersion(root: JsonObject, placeOf: ApiDocument['placeOf']): ApiDocument['version'] {
  if ('x-tyk-api-gateway' in root) {
    const cure = 'is a Tyk definition: use `raftway import tyk`'
    throw new ImportFault(placeOf('x-tyk-api-gateway'), cure)
  }
  const { openapi, swagger } = root
  // Without quotes, YAML reads 2.0 as a number.
  if (/^2(\.0)?$/.test(String(swagger))) return '2.0'
  const found = /^3(?:\.([012]))?(\.|$)/.exec(String(openapi))
  if (found !== null) return `3.${found[1] ?? '0'}` as '3.0' | '3.1' | '3.2'
  const place = placeOf(swagger === undefined ? 'openapi' : 'swagger')
  throw new ImportFault(place, 'must be a version from 2.0 to 3.2')
}

/** Returns the object that `value` is or refers to: in the document, in a file beside it, or at a URL. Null: there is none. */
export function followed(
  value: unknown,
  { name, root }: Pick<ApiDocument, 'name' | 'root'>,
  input: Pick<ImportInput, 'read' | 'document'>,
): JsonObject | null {
  let from = name
  return deref(root, value, (file) => {
    const opened = fileAt(file, from, input)
    from = opened.name
    return opened.root
  })
}

function fileAt(
  file: string,
  from: string,
  input: Pick<ImportInput, 'read' | 'document'>,
): { name: string; root: unknown } {
  if (URL.canParse(file, from)) {
    const name = new URL(file, from).href
    return { name, root: input.document(name) }
  }
  // The host is only there so that the path can be resolved.
  const name = decodeURIComponent(new URL(file, `file:///${from}`).pathname.slice(1))
  const text = input.read(name)
  return { name, root: text === undefined ? undefined : parseText(name, text) }
}

/** Returns a security scheme by its name, with its location. */
export function schemeAt(
  { root, version, placeOf }: ApiDocument,
  name: string,
): { readonly scheme: JsonObject; readonly place: string } {
  const isOld = version === '2.0'
  const list = isOld ? 'securityDefinitions' : 'components.securitySchemes'
  const schemes = isOld ? root[list] : getOwnMember(root['components'], 'securitySchemes')
  const scheme = getOwnMember(schemes, name)
  return { scheme: isObject(scheme) ? scheme : {}, place: placeOf(`${list}.${name}`) }
}

/** Returns the operations below a path. `item` is the object of the path. */
export function listOperations(
  path: string,
  item: JsonObject,
  { placeOf, version }: ApiDocument,
): readonly Operation[] {
  const any = { method: null, field: ANY_METHOD, value: item[ANY_METHOD] }
  return [...listPathOperations(item, version), any].flatMap(({ method, field, value }) =>
    isObject(value) ? { path, item, value, method, place: placeOf(`paths.${path}.${field}`) } : [],
  )
}
