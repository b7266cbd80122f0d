// Describes everything that two builds must agree on, as digests: kinds, plugins, and the messages between processes.
import { hash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { FRAME, PROTOCOLS } from '#control-plane/transport/wire.ts'
import type { KindSpec } from '#shared/registry/kind-spec.ts'
import { kindNames, kindSpecs } from '#shared/definitions/kinds.ts'
import { kindSchema } from '#shared/definitions/spec-schemas.ts'
import { FEATURES, type Feature } from '#shared/base/features.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { WATCH_FORMAT } from '#shared/protocols/watch-format.ts'

const ROOT = join(import.meta.dirname, '../..')

/** Files that declare messages, as zod schemas or as types. */
const MESSAGE_FILES = [
  'control-plane/{cluster,node,ports,transport}/**/*.ts',
  'control-plane/raft/messages.ts',
  'extensions/*/node/*-state.ts',
  'shared/protocols/*.ts',
  'plugins/auth/*/*-protocol.ts',
  'extensions/*/plugin/*-protocol.ts',
]
/** Messages that are declared only as types. The types that they refer to are frozen with them. */
const MESSAGE_TYPES = [
  'Command',
  'Message',
  'HistoryRecord',
  'WatchLine',
  'LinkCall',
  'LinkNotice',
  'LinkLine',
]
/** A declaration ends before the next line that starts a statement or a comment. */
const DECLARATION = /^(?:export )?(?:type (\w+)|const (\w+Schema))\b[^]*?(?=^[\w/]|$(?![^]))/gm
/** Members of a JSON Schema that only document it. */
const ANNOTATIONS = new Set(['description', 'title', 'examples'])

/** Digests by name, such as `kind Api`, `plugin jwt` or `message WatchLine`. */
export type Formats = Readonly<Record<string, string>>

/** The formats of this build. */
export function currentFormats(): Formats {
  const texts = [
    ...kindNames().map((kind) => [`kind ${kind}`, schemaText(kindSchema(kind))] as const),
    ...[...pluginDeclarations()].map(([name, { options }]) => {
      const schema = z.toJSONSchema(options, { io: 'input', unrepresentable: 'any' })
      return [`plugin ${name}`, schemaText(schema)] as const
    }),
    ...messageTexts(),
    ['protocol numbers', JSON.stringify([PROTOCOLS, FRAME, WATCH_FORMAT])] as const,
  ]
  const digests = texts.map(([name, text]) => [name, hash('sha256', text).slice(0, 12)] as const)
  return Object.fromEntries(digests.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** The feature level that each kind and plugin declares, by the names of `Formats`. */
export function declaredLevels(): ReadonlyMap<string, number> {
  const levelOf = ({ since = 'base' }: { readonly since?: Feature }) => FEATURES[since]
  return new Map([
    ...kindNames().map((kind) => [`kind ${kind}`, levelOf(kindSpecs()[kind] as KindSpec)] as const),
    ...[...pluginDeclarations()].map(([name, each]) => [`plugin ${name}`, levelOf(each)] as const),
  ])
}

/**
 * Compares a build with the frozen formats of all levels up to its own, lowest first. Returns what would let a node accept
 * something that another node of the same level does not understand.
 */
export function findViolations(
  frozen: readonly Formats[],
  current: Formats,
  levels: ReadonlyMap<string, number>,
): string[] {
  const own = frozen.at(-1) ?? {}
  const changes = [...new Set([...Object.keys(own), ...Object.keys(current)])]
    .filter((name) => own[name] !== current[name])
    .map(
      (name) => `${name} was ${name in own ? (name in current ? 'changed' : 'removed') : 'added'}`,
    )
  const mislabelled = [...levels].flatMap(([name, level]) => {
    const first = frozen.findIndex((formats) => name in formats) + 1
    return first === 0 || first === level
      ? []
      : `${name} has level ${first}, but its \`since\` has ${level}`
  })
  return [...changes, ...mislabelled]
}

function schemaText(schema: object): string {
  // A field of a definition may have the same name as an annotation, but its value is a schema.
  const isAnnotation = (key: string, value: unknown): boolean =>
    ANNOTATIONS.has(key) && (typeof value === 'string' || Array.isArray(value))
  return JSON.stringify(schema, (key, value: unknown) =>
    isAnnotation(key, value) ? undefined : value,
  )
}

/** The source of each message, without comments and layout. It does not matter which file has it. */
function messageTexts(): (readonly [string, string])[] {
  const sources = globSync(MESSAGE_FILES, { cwd: ROOT }).map((file) =>
    readFileSync(join(ROOT, file), 'utf8'),
  )
  const found = sources.flatMap((source) => [...source.matchAll(DECLARATION)])
  const byName = Map.groupBy(found, ([, type, schema]) => type ?? schema ?? '')
  const textOf = (name: string): string =>
    (byName.get(name) ?? [])
      .map(([text]) =>
        text.replaceAll(/\/\*[^]*?\*\/|^\s*\/\/.*|^export /gm, '').replaceAll(/[\s,;]+/g, ' '),
      )
      .toSorted()
      .join()
  const names = new Set([
    ...MESSAGE_TYPES,
    ...byName.keys().filter((name) => name.endsWith('Schema')),
  ])
  for (const name of names) {
    if (!byName.has(name)) throw new Error(`the message ${name} is not in MESSAGE_FILES`)
    if (name.endsWith('Schema')) continue
    for (const [word] of textOf(name).matchAll(/\w+/g)) if (byName.has(word)) names.add(word)
  }
  return [...names].map((name) => [`message ${name}`, textOf(name)])
}
