import { catalog } from '#shared/registry/catalog.ts'
import { stringify } from 'yaml'
import { kindSchema, loadSchemas } from '#shared/definitions/spec-schemas.ts'
import { parseKind, kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { readKind, writableKinds } from '../parse/kind-argument.ts'
import { printJson } from '../command/output.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { collectFields, renderFields, schemaAt, type Schema } from '../render/schema-fields.ts'
import { editorSchema, editorSchemaOfAllKinds } from '../render/editor-schema.ts'
import { renderTable } from '../render/table.ts'

/** `raftway schema`: prints the fields of definitions, or their JSON Schema. */
export const SCHEMA_COMMANDS = [
  defineCommand({
    usage: 'schema [kind] [path]',
    summary: 'Show the fields of definitions, or their JSON Schema',
    examples: [
      ['raftway schema', 'Every kind, with one sentence each'],
      ['raftway schema plan', 'The fields of a kind'],
      ['raftway schema api spec.routes', 'The fields of one part, one per line'],
      ['raftway schema jwt keys', 'The options of a plugin, or of a part of it'],
      ['raftway schema -o json > .schema/raftway.schema.json', 'For validation in your editor'],
    ],
    positionals: {
      kind: {
        describe: 'api, upstream …, or a plugin; without it, all kinds',
        completes: async () => [
          ...writableKinds().map((kind) => kind.toLowerCase()),
          ...catalog().names,
        ],
      },
      path: {
        describe: 'a part of the kind, such as spec.routes',
        completes: ({ current, positionals: [word = ''] }) => completePath(word, current),
      },
    },
    options: {
      output: {
        type: 'string',
        alias: 'o',
        choices: ['text', 'json', 'yaml'],
        default: 'text',
        describe: 'text is a table; json and yaml are the JSON Schema, for editors',
      },
      ...PLUGINS_OPTION,
    },
    run: async (args, terminal) => {
      await loadSchemas()
      // Other tools write `api.spec.routes`, so we accept that too.
      const [word, ...inner] = args.kind?.split('.') ?? []
      const given = args.path ?? (inner.length === 0 ? undefined : inner.join('.'))
      const place = word === undefined ? null : locate(word, given)
      if (args.output !== 'text') {
        const schema =
          place === null ? editorSchemaOfAllKinds() : schemaAt(editorSchema(place.kind), place.path)
        if (args.output === 'yaml')
          terminal.out(stringify(schema, { aliasDuplicateObjects: false }))
        else printJson(terminal, schema)
      } else if (place === null) {
        const rows = writableKinds().map((name) => [
          name,
          kindSpecs()[name].plural,
          kindSpecs()[name].summary,
        ])
        terminal.out(renderTable(['KIND', 'PLURAL', 'DESCRIPTION'], rows))
      } else {
        const { kind, path } = place
        const fields = renderFields(schemaAt(kindSchema(kind) as Schema, path || 'spec'))
        if (path === '') terminal.out(`${kind}: ${kindSpecs()[kind].summary}\nspec: `)
        else if (parseKind(word ?? '') === null) terminal.out(`${path} of an ${kind}\n`)
        terminal.out(fields)
        if (path === '')
          terminal.log(
            `\n* required. One field: raftway schema ${word} FIELD. JSON Schema: -o json`,
          )
      }
      return EXIT.ok
    },
  }),
]

type Place = { readonly kind: Kind; readonly path: string }

/** Resolves a kind, plugin or field, and a path below it. `spec.` may be omitted. Throws UsageError for an unknown word. */
function locate(word: string, below = ''): Place {
  const place = findSchemaPath(word)
  if (place !== null) return below === '' ? place : { ...place, path: `${place.path}.${below}` }
  const kind = readKind(word, catalog().names)
  const [first = ''] = below.split('.')
  const isWhole = below === '' || collectFields(kindSchema(kind) as Schema).has(first)
  return { kind, path: isWhole ? below : `spec.${below}` }
}

/** Offers the fields beside the last step of `current`. If only one fits, also its own fields, so that the shell adds no space. */
async function completePath(word: string, current: string): Promise<readonly string[]> {
  await loadSchemas()
  const pathsBelow = (parent: string): readonly string[] => {
    const { kind, path } = locate(word, parent)
    const names = [...collectFields(schemaAt(kindSchema(kind) as Schema, path || 'spec')).keys()]
    if (parent !== '') return names.map((name) => `${parent}.${name}`)
    return path === '' ? [...names, 'spec'] : names
  }
  const fitting = pathsBelow(current.replace(/\.?[^.]*$/, '')).filter((path) =>
    path.startsWith(current),
  )
  return fitting.length === 1 ? [...fitting, ...fitting.flatMap(pathsBelow)] : fitting
}

/** Where to look up a name that is not a kind: plugins first. */
const PLACES = [
  { kind: 'Api', path: 'spec.plugins' },
  { kind: 'Api', path: 'spec' },
  { kind: 'Api', path: 'spec.routes' },
  { kind: 'Upstream', path: 'spec' },
] as const

/** Finds a plugin or a field by its name alone. Returns null for a kind, and for an unknown name. */
function findSchemaPath(name: string): Place | null {
  if (parseKind(name) !== null) return null
  const place = PLACES.find(({ kind, path }) => {
    const schema: object = kindSchema(kind)
    return collectFields(schemaAt(schema, path)).has(name)
  })
  return place === undefined ? null : { kind: place.kind, path: `${place.path}.${name}` }
}
