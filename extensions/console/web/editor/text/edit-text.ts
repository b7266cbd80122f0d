import {
  isAlias,
  isCollection,
  isMap,
  isNode,
  isScalar,
  isSeq,
  visit,
  type Document,
  type Node,
} from 'yaml'
import { canonicalJson } from '#shared/text/canonical-json.ts'
import type { Path } from '../schema/schema.ts'
import { isObject } from '#shared/text/json.ts'
import { diffLines, type DiffLine } from '#shared/text/line-diff.ts'
import { escapePlaceholders, unescapePlaceholders } from '#shared/text/placeholders.ts'
import { parseText } from './draft.ts'

/** As `definitionYaml` writes, so that an edit changes no other line of a stored definition. */
const FORMAT = { lineWidth: 100 }

export type Edit = {
  readonly path: Path
  /** Undefined removes the field or element. */
  readonly value: unknown
  /** The names of this field's siblings in schema order, which determines where a new field is inserted. */
  readonly order?: readonly string[]
}

/** Changes one value in valid YAML, preserving comments, order, anchors and everything else. Missing parents are created. */
export function editText(text: string, edit: Edit): string {
  const { path, value, order = [] } = escapePlaceholders(edit)
  const document = parseText(text)
  const formatted = document.toString(FORMAT)
  detach(document, path)
  if (value !== undefined) setIn(document, { path, value, order })
  else if (document.hasIn(path)) document.deleteIn(path)
  const edited = document.toString(FORMAT)
  const kept = keepFormat({ written: text, formatted, edited })
  // Lines can depend on each other, such as those of a text that another format breaks elsewhere.
  return isSameValue(kept, document) ? kept : edited
}

function isSameValue(text: string, wanted: Document): boolean {
  const document = parseText(text)
  const isRead = document.errors.length === 0
  return isRead && canonicalJson(document.toJS()) === canonicalJson(wanted.toJS())
}

/** Edits a text so that it represents `wanted`. Parts that are already equal keep their formatting. */
export function rewriteText(text: string, wanted: unknown): string {
  const document = parseText(text)
  const edits: Edit[] = []
  collectEdits(unescapePlaceholders(document.toJS()), wanted, { path: [], edits })
  const isRemoval = ({ value }: Edit): boolean => value === undefined
  const changes = edits.filter((edit) => !isRemoval(edit))
  // Last and from the end, so that removed elements do not move those that are still to be changed.
  const removals = edits.filter(isRemoval).toReversed()
  return [...changes, ...removals].reduce(editText, text)
}

function collectEdits(
  before: unknown,
  after: unknown,
  { path, edits }: { readonly path: Path; readonly edits: Edit[] },
): void {
  if (canonicalJson(before ?? null) === canonicalJson(after ?? null) && before !== undefined) return
  const isList = Array.isArray(before) && Array.isArray(after)
  if (!isList && !(isObject(before) && isObject(after))) {
    edits.push({ path, value: after })
    return
  }
  const [old, next] = [new Map(listEntries(before)), new Map(listEntries(after))]
  for (const step of new Set([...old.keys(), ...next.keys()])) {
    const inner = { path: [...path, step], edits }
    if (next.has(step)) collectEdits(old.get(step), next.get(step), inner)
    else edits.push({ path: inner.path, value: undefined })
  }
}

function listEntries(value: object): readonly (readonly [string | number, unknown])[] {
  return Array.isArray(value) ? [...value.entries()] : Object.entries(value)
}

function setIn(document: Document, { path, value, order = [] }: Edit): void {
  const [last] = path.slice(-1)
  if (last === undefined) {
    document.contents = document.createNode(value)
    return
  }
  const above = path.slice(0, -1)
  if (!isCollection(document.getIn(above, true))) {
    setIn(document, { path: above, value: typeof last === 'number' ? [] : {} })
  }
  const parent = document.getIn(above, true)
  if (isMap(parent)) setMember(document, parent, { name: String(last), value, order })
  else if (isSeq(parent)) setElement(document, parent, Number(last), value)
}

type YamlMap = Extract<ReturnType<typeof asMap>, object>
type YamlSeq = { items: unknown[]; flow?: boolean }

function asMap(node: unknown) {
  return isMap(node) ? node : null
}

function setMember(
  document: Document,
  map: YamlMap,
  {
    name,
    value,
    order,
  }: { readonly name: string; readonly value: unknown; readonly order: readonly string[] },
): void {
  const pair = map.items.find(({ key }) => nameOf(key) === name)
  if (pair !== undefined) {
    pair.value = replaced(document, pair.value, value)
    return
  }
  // An empty `{}` was in flow style. With fields, block style is easier to read.
  if (map.items.length === 0) map.flow = false
  const later = new Set(order.slice(order.indexOf(name) + 1))
  const next = order.includes(name) ? map.items.findIndex(({ key }) => later.has(nameOf(key))) : -1
  const made = document.createPair(name, value)
  map.items.splice(next === -1 ? map.items.length : next, 0, made)
}

function setElement(document: Document, list: YamlSeq, at: number, value: unknown): void {
  if (list.items.length === 0) list.flow = false
  const place = Math.min(at, list.items.length)
  list.items[place] = replaced(document, list.items[place], value)
}

/** Returns the node for a new value, with the comments of the old one. */
function replaced(document: Document, before: unknown, value: unknown): unknown {
  const isSimple = typeof value !== 'object' || value === null
  if (isScalar(before) && isSimple) {
    before.value = value
    // Otherwise it would be written as it was: 1e3 for 1000.
    delete before.source
    delete before.format
    return before
  }
  const node = document.createNode(value)
  if (isNode(before) && isNode(node)) {
    const { comment, commentBefore, spaceBefore } = before
    Object.assign(node, { comment, commentBefore, spaceBefore })
  }
  return node
}

function nameOf(key: unknown): string {
  return String(isScalar(key) ? key.value : key)
}

/**
 * Makes sure that a change at `path` changes nothing else: aliases on the way become copies, and so do aliases of what
 * is changed.
 */
function detach(document: Document, path: Path): void {
  const anchors = new Set<string>()
  for (let length = 0; length <= path.length; length++) {
    const way = path.slice(0, length)
    const node = document.getIn(way, true)
    if (isAlias(node)) document.setIn(way, copyNode(document, node))
    else if (isNode(node) && 'anchor' in node && typeof node.anchor === 'string')
      anchors.add(node.anchor)
  }
  if (anchors.size === 0) return
  visit(document, {
    Alias: (_, alias) => (anchors.has(alias.source) ? copyNode(document, alias) : undefined),
  })
}

function copyNode(document: Document, alias: { resolve(document: Document): unknown }): Node {
  const target = alias.resolve(document)
  return document.createNode(isNode(target) ? target.toJS(document) : null) as Node
}

/** Three versions of a YAML text: as the user wrote it, as the library formats it, and the formatted text after an edit. */
type FormattedEdit = {
  readonly written: string
  readonly formatted: string
  readonly edited: string
}

/** Applies an edit to the text as it was written: lines that the edit does not touch keep their spaces and quotes. */
function keepFormat({ written, formatted, edited }: FormattedEdit): string {
  if (written === formatted) return edited
  const groups = groupLines(diffLines(formatted, written))
  const changes = diffLines(formatted, edited)
  const touched = touchedGroups(groups, changes)
  const lines: string[] = []
  const done = new Set<Group>()
  let at = 0
  for (const { type, text } of changes) {
    if (type === 'added') {
      lines.push(text)
      continue
    }
    const group = groups[at++]
    if (type === 'removed' || group === undefined) continue
    if (touched.has(group)) lines.push(text)
    else if (!done.has(group)) lines.push(...group.lines)
    done.add(group)
  }
  return `${lines.join('\n')}\n`
}

/** Lines as they were written, for one or more neighbours among the formatted lines. */
type Group = { readonly lines: string[] }

/** Returns the group of each formatted line. */
function groupLines(differences: readonly DiffLine[]): readonly Group[] {
  const groups: Group[] = []
  let open: { group: Group; hasLine: boolean } | null = null
  for (const { type, text } of differences) {
    if (type === 'same') {
      // Lines that exist only in the user's text, such as a second empty line, belong to the line below them.
      const group: Group = open === null || open.hasLine ? { lines: [] } : open.group
      group.lines.push(text)
      groups.push(group)
      open = null
      continue
    }
    open ??= { group: { lines: [] }, hasLine: false }
    if (type === 'added') open.group.lines.push(text)
    else {
      open.hasLine = true
      groups.push(open.group)
    }
  }
  return groups
}

/** Groups that an edit changes in part. They take the new format as a whole. */
function touchedGroups(groups: readonly Group[], changes: readonly DiffLine[]): ReadonlySet<Group> {
  const touched = new Set<Group>()
  let at = 0
  for (const { type } of changes) {
    const group = groups[at]
    if (type === 'removed' && group !== undefined) touched.add(group)
    const isWithin = type === 'added' && group !== undefined && group === groups[at - 1]
    if (isWithin) touched.add(group)
    if (type !== 'added') at++
  }
  return touched
}
