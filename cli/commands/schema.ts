import { stringify } from 'yaml'
import { PLUGIN_NAMES } from '../../plugins/list.ts'
import { kindSchema } from '../../shared/definitions/spec-schemas.ts'
import { KIND_NAMES, kindOf, KINDS, type Kind } from '../../shared/definitions/kinds.ts'
import { defineCommand } from '../../shared/command/command.ts'
import { EXIT } from '../../shared/command/exit-codes.ts'
import { readKind } from '../parse/kind-argument.ts'
import { printJson } from '../../shared/command/output.ts'
import { PLUGINS_OPTION } from '../parse/plugins-option.ts'
import { fieldsOf, renderFields, schemaAt } from '../render/schema-fields.ts'
import { renderTable } from '../render/table.ts'

/** `raftway schema`: prints the fields of definitions, or their JSON Schema. */
export const SCHEMA_COMMANDS = [
  defineCommand({
    usage: 'schema [kind] [path]',
    summary: 'Show the fields of definitions, or their JSON Schema',
    examples: [
      ['raftway schema', 'Every kind, with one sentence each'],
      ['raftway schema api spec.routes', 'The fields of one part, one per line'],
      ['raftway schema cache', 'The options of a plugin'],
      ['raftway schema api > api.schema.json', 'For validation in your editor'],
    ],
    positionals: {
      kind: { describe: 'api, upstream …, or a plugin; without it, all kinds' },
      path: { describe: 'a part of the kind, such as spec.routes' },
    },
    options: {
      output: {
        type: 'string',
        alias: 'o',
        choices: ['text', 'json', 'yaml'],
        default: 'text',
        describe: 'text lists kinds or fields, and is JSON for one kind',
      },
      ...PLUGINS_OPTION,
    },
    run: async (args, terminal) => {
      // Other tools write `api.spec.routes`, so we accept that too.
      const [word, ...inner] = args.kind?.split('.') ?? []
      const given = args.path ?? (inner.length === 0 ? undefined : inner.join('.'))
      const place = word === undefined || given !== undefined ? null : placeOf(word)
      const kind = place?.kind ?? (word === undefined ? null : readKind(word, PLUGIN_NAMES))
      const path = place?.path ?? given
      if (kind === null && args.output === 'text') {
        terminal.out(
          renderTable(
            ['KIND', 'PLURAL', 'DESCRIPTION'],
            KIND_NAMES.map((name) => [name, KINDS[name].plural, KINDS[name].summary]),
          ),
        )
        return EXIT.ok
      }
      const whole = kind === null ? everyKind() : kindSchema(kind)
      const schema = path === undefined ? whole : schemaAt(whole, path)
      if (path !== undefined && args.output === 'text') {
        if (place !== null) terminal.out(`${place.path} of an ${place.kind}\n`)
        terminal.out(renderFields(schema))
        return EXIT.ok
      }
      if (args.output === 'yaml') terminal.out(stringify(schema))
      else printJson(terminal, schema)
      return EXIT.ok
    },
  }),
]

/** Where to look up a name that is not a kind: plugins first. */
const PLACES = [
  { kind: 'Api', path: 'spec.plugins' },
  { kind: 'Api', path: 'spec' },
  { kind: 'Api', path: 'spec.routes' },
  { kind: 'Upstream', path: 'spec' },
] as const

/** Finds a plugin or a field by its name alone. Returns null for a kind, and for an unknown name. */
function placeOf(name: string): { readonly kind: Kind; readonly path: string } | null {
  if (kindOf(name) !== null) return null
  const place = PLACES.find(({ kind, path }) => {
    const schema: object = kindSchema(kind)
    return fieldsOf(schemaAt(schema, path)).has(name)
  })
  return place === undefined ? null : { kind: place.kind, path: `${place.path}.${name}` }
}

function everyKind(): object {
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Raftway definition',
    oneOf: KIND_NAMES.map((kind) => {
      const { $schema: _same, ...schema } = kindSchema(kind)
      return schema
    }),
  }
}
