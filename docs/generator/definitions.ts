import { stringify } from 'yaml'
import { kindSchema } from '../../shared/definitions/spec-schemas.ts'
import { KIND_NAMES, KINDS, type Kind, type KindSpec } from '../../shared/definitions/kinds.ts'
import { schemaAt } from '../../cli/render/schema-fields.ts'
import { EXAMPLES } from './examples.ts'
import { fieldTables, type Elsewhere } from './fields.ts'
import { block, code, page, table } from './markdown.ts'

const NAMES = '1 to 63 of a-z, 0-9, "." and "-".'
const LABELS = '`labels`: up to 64 pairs of text, to select definitions by (`-l team=shop`).'

/** A page for each kind of definition, by file name. */
export function definitionPages(): ReadonlyMap<string, string> {
  return new Map(KIND_NAMES.map((kind) => [`definitions/${fileOf(kind)}`, kindPage(kind)]))
}

/** The list of kinds, as the index has it. */
export function kindTable(): string {
  const rows = KIND_NAMES.map((kind) => [
    `[${kind}](definitions/${fileOf(kind)})`,
    KINDS[kind].summary,
  ])
  return table(['kind', 'description'], rows)
}

function fileOf(kind: Kind): string {
  return `${kind.toLowerCase()}.md`
}

function kindPage(kind: Kind): string {
  const { summary, plural, onlyName }: KindSpec = KINDS[kind]
  const definition: object = kindSchema(kind)
  const spec = schemaAt(definition, 'spec')
  const example = EXAMPLES[kind]
  return page(
    `# ${kind}`,
    summary,
    example === undefined ? '' : block('yaml', stringify({ kind, ...example })),
    `Read: ${code(`raftway get ${plural}`)}. HTTP API: ${code(`/v1/${plural}/{name}`)}.`,
    `${code('name')}: ${onlyName === undefined ? NAMES : `always ${code(onlyName)}.`} ${LABELS} Fields in bold are required.`,
    fieldTables(spec, 'spec', elsewhereOf(kind)),
  )
}

/** Plugins have pages of their own, and so has an Upstream that is written inline. */
function elsewhereOf(kind: Kind): Elsewhere {
  return (_schema, path) => {
    if (path.endsWith('.plugins')) return '../README.md#plugins'
    if (kind !== 'Upstream' && /\.upstream(\[\])?$/.test(path)) return 'upstream.md#spec'
    return null
  }
}
