import { LineCounter, parseDocument } from 'yaml'
import { describeError, type Issue } from '../../base/errors.ts'
import { BODY_DEPTH_MAX, DEFINITION_BYTES_MAX } from '../../base/bounds.ts'
import { boundsIssue } from '../bounds.ts'
import { documentsIn, pluginsIn } from './documents.ts'
import { getOwnMember } from '../../text/json.ts'
import { pluginDeclarations } from '../../registry/declared.ts'
import { listOptionsByFormat } from '../../registry/sections.ts'
import { foreignDocumentsIn, withPart } from './foreign-documents.ts'
import { withoutSource, yamlFaults } from '../../text/yaml-message.ts'

/** The JSON text of a YAML text, or why there is none. */
type JsonText =
  | { readonly ok: true; readonly json: string }
  | { readonly ok: false; readonly reason: string }

/**
 * Returns a definition whose embedded documents are JSON, as clusters and gateways need them. Issues list the documents that are not
 * well-formed. Notes list those that were stripped to make the definition fit.
 */
export function withJsonDocuments(definition: unknown): {
  readonly value: unknown
  readonly issues: readonly Issue[]
  readonly notes: readonly Issue[]
} {
  // `parseDefinition` reports it.
  if (boundsIssue(definition, '') !== null) return { value: definition, issues: [], notes: [] }
  let value = definition
  const issues: Issue[] = []
  for (const { path, text, isSchema } of foreignDocumentsIn(definition)) {
    const read = yamlToJsonText(text)
    if (read.ok) value = withPart(value, path, isSchema ? JSON.parse(read.json) : read.json)
    else issues.push({ path: path.join('.'), message: read.reason })
  }
  const selected = withSelections(value)
  const smaller = withSmallerDocuments(selected.value)
  return { value: smaller.value, issues, notes: [...selected.notes, ...smaller.notes] }
}

type ReducedValue = { readonly value: unknown; readonly notes: readonly Issue[] }

/** Lets plugins keep only the parts of their documents that their options select. */
function withSelections(definition: unknown): ReducedValue {
  let value = definition
  const notes: Issue[] = []
  for (const { path: at, value: options } of pluginsIn(getOwnMember(definition, 'spec'))) {
    const plugin = at.at(-1) ?? ''
    const select = pluginDeclarations().get(plugin)?.selectFromDocument
    for (const option of listOptionsByFormat(plugin, 'json', 'text')) {
      const [path, text] = [[...at, option], getOwnMember(options, option)]
      const selection = typeof text === 'string' ? select?.(text, options) : null
      if (!selection || selection.text === text) continue
      value = withPart(value, path, selection.text)
      notes.push({ path: path.join('.'), message: `keeps only ${selection.kept}` })
    }
  }
  return { value, notes }
}

/** Lets plugins shrink their documents if the definition is too large. */
function withSmallerDocuments(definition: unknown): ReducedValue {
  const documents = documentsIn(getOwnMember(definition, 'spec')).flatMap(
    ({ plugin, path, value: text, isSchema }) => {
      const shrink =
        plugin === '' ? withoutIndentation : pluginDeclarations().get(plugin)?.shrinkDocument
      return shrink && !isSchema && typeof text === 'string' ? [{ path, text, shrink }] : []
    },
  )
  let value = definition
  const notes: Issue[] = []
  if (documents.length === 0 || JSON.stringify(value).length <= DEFINITION_BYTES_MAX)
    return { value, notes }
  for (const { path, text, shrink } of documents) {
    try {
      const smaller = shrink(text)
      value = withPart(value, path, smaller)
      if (shrink === withoutIndentation) continue
      const [from, to] = [text, smaller].map(({ length }) => Math.ceil(length / 1_024))
      const message = `reduced from ${from} KiB to ${to} KiB by removing what validation does not need: descriptions, examples, responses, x- fields and unused components`
      notes.push({ path: path.join('.'), message })
    } catch {
      // The text is not JSON, or is nested too deeply. Definition validation rejects it.
    }
  }
  return { value, notes }
}

/** Indentation can be half of a document. Lines stay, so that diffs are readable. A JSON string contains no line break. */
function withoutIndentation(json: string): string {
  return json.replaceAll(/\n[ \t]+/g, '\n')
}

/** Turns a YAML text into JSON. Slow: a megabyte takes more than a second. Nodes use a thread for it. */
function yamlToJsonText(yaml: string): JsonText {
  const lineCounter = new LineCounter()
  try {
    const document = parseDocument(yaml, { lineCounter, prettyErrors: false, merge: true })
    const [fault] = yamlFaults(yaml, document)
    if (fault !== undefined) {
      const { line, col } = lineCounter.linePos(fault.at)
      return { ok: false, reason: `line ${line}, column ${col}: ${fault.message}` }
    }
    const value: unknown = document.toJS({ maxAliasCount: BODY_DEPTH_MAX }) ?? null
    // One member per line, so that diffs between revisions are readable.
    const json = JSON.stringify(value, null, 1)
    return { ok: true, json }
  } catch (error) {
    return { ok: false, reason: withoutSource(describeError(error)) }
  }
}
