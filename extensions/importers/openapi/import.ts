import { Remarks } from '../parts/remarks.ts'
import { methodSchema } from '../../../shared/definitions/common.ts'
import { memberOf } from '../../../shared/text/json.ts'
import { liftDefaults } from '../parts/lift-defaults.ts'
import { Names } from '../parts/names.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import { ImportFault, type ImportInput, type ImportOutput } from '../source.ts'
import { isForAmazon, readAmazon } from './amazon/amazon.ts'
import { apisOf } from './api.ts'
import type { Fault } from './checks.ts'
import {
  documentsIn,
  followed,
  operationsOf,
  type ApiDocument,
  type Operation,
} from './document.ts'
import { isForGoogle, readGoogle } from './google/google.ts'
import type { Reading } from './served.ts'
import { readPlain } from './plain.ts'
import { routePath } from './route-path.ts'
import { membersOf, textOf } from './servers.ts'

/**
 * Turns OpenAPI documents into APIs. A document with `x-google-*` or `x-amazon-apigateway-*` configures a gateway, which checks keys
 * and tokens. Any other one describes an API that authenticates its own callers.
 */
export function importOpenapi(input: ImportInput): ImportOutput {
  const names = new Names()
  const documents = documentsIn(input.files)
  const routes = new Map<string, string>()
  const remarks = new Remarks()
  const apis = documents.flatMap((document) => {
    const { operations, faults } = listedOperations(document, input)
    if (operations.length + faults.length === 0 && documents.length === 1) {
      throw new ImportFault(
        document.placeOf('paths'),
        'has no operation, so there is nothing to serve',
      )
    }
    const title = textOf(membersOf(document.root['info'])['title'])
    const whole = read(document, operations, { input, api: title })
    // A single API needs no host to distinguish it from others.
    const reading = documents.length === 1 ? { ...whole, hosts: undefined } : whole
    const { clashes, served } = withoutClashes(document, reading, routes)
    for (const fault of [...faults, ...reading.losses, ...clashes]) remarks.lost(fault, fault.text)
    for (const note of reading.notes) remarks.note(note)
    return served.length === 0 ? [] : apisOf(title, { ...reading, served }, names)
  })
  const definitions = shareUpstreams(apis)
  return {
    definitions: input.options.defaults ? liftDefaults(definitions) : definitions,
    losses: remarks.losses,
    notes: remarks.notes,
  }
}

function read(
  document: ApiDocument,
  operations: readonly Operation[],
  { input, api }: { readonly input: ImportInput; readonly api: string },
): Reading {
  const { root } = document
  if (isForGoogle(root, operations)) return readGoogle(document, operations, { input, api })
  if (isForAmazon(root, operations)) return readAmazon(document, operations, input)
  return readPlain(document, operations, input)
}

/** Leaves out routes that an earlier document has. `known` has the name of the document for each route. */
function withoutClashes(
  { name, placeOf }: ApiDocument,
  { hosts = [], served }: Reading,
  known: Map<string, string>,
): { readonly served: Reading['served']; readonly clashes: readonly Fault[] } {
  const clashes: Fault[] = []
  const left = served.filter(({ method, path }) => {
    const key = JSON.stringify([hosts, method, path.shape])
    const other = known.get(key) ?? name
    known.set(key, other)
    if (other === name) return true
    const text = `${other} has the same path. Import each document separately, and give the APIs \`hosts\``
    clashes.push({ place: placeOf(`paths.${path.path}`), text })
    return false
  })
  return { served: left, clashes }
}

/** The operations of all paths. If several paths are indistinguishable, only the first is used. */
function listedOperations(
  document: ApiDocument,
  input: ImportInput,
): { readonly operations: readonly Operation[]; readonly faults: readonly Fault[] } {
  const faults: Fault[] = []
  const shapes = new Map<string, string>()
  const paths = Object.entries(membersOf(document.root['paths']))
  const operations = paths.flatMap(([path, value]): readonly Operation[] => {
    if (!path.startsWith('/')) return []
    const place = document.placeOf(`paths.${path}`)
    const item = followed(value, document, input)
    const shape = routePath('', path)?.shape ?? path
    const other = shapes.get(shape)
    shapes.set(shape, other ?? path)
    const text =
      routePath('', path) === null
        ? 'the braces in this path do not match'
        : item === null
          ? `${textOf(memberOf(value, '$ref')) || 'it'} leads to no path`
          : other === undefined
            ? null
            : `its requests cannot be distinguished from those to ${other}`
    if (text === null && item !== null) {
      return operationsOf(path, item, document).filter((operation) => {
        const isValid = methodSchema.safeParse(operation.method ?? 'GET').success
        if (!isValid)
          faults.push({ place: operation.place, text: 'routes support only upper-case methods' })
        return isValid
      })
    }
    faults.push({ place, text: text ?? '' })
    return [{ path, method: null, item: {}, value: {}, place, isLost: true }]
  })
  return { operations, faults }
}
