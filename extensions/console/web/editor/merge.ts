import { canonicalJson } from '#shared/text/canonical-json.ts'
import type { Path } from './schema/schema.ts'
import { isObject, asObject } from '#shared/text/json.ts'

/** A path that two users changed differently. A value is undefined where it is absent. */
export type Conflict = {
  readonly path: Path
  readonly before: unknown
  readonly mine: unknown
  readonly theirs: unknown
}

export type Merge = {
  /** Both users' changes. In a conflict mine wins, unless theirs was chosen. */
  readonly value: unknown
  readonly clashes: readonly Conflict[]
}

/** Three versions of a value: the common base, and each user's edit. */
export type Versions = {
  readonly before: unknown
  readonly mine: unknown
  readonly theirs: unknown
}

/** Merges the changes of two users. `theirs`: dotted paths of the conflicts where the other user's change wins. */
export function mergeChanges(versions: Versions, theirs: readonly string[] = []): Merge {
  const clashes: Conflict[] = []
  return { value: mergeAt(versions, [], { clashes, theirs }), clashes }
}

type Choices = { readonly clashes: Conflict[]; readonly theirs: readonly string[] }

function mergeAt(versions: Versions, path: Path, choices: Choices): unknown {
  const { before, mine, theirs } = versions
  if (isSame(mine, theirs) || isSame(theirs, before)) return mine
  if (isSame(mine, before)) return theirs
  if (isObject(mine) && isObject(theirs)) {
    const base = asObject(before)
    const names = new Set([...Object.keys(mine), ...Object.keys(theirs)])
    const members = [...names].map((name) => {
      const inner = { before: base[name], mine: mine[name], theirs: theirs[name] }
      return [name, mergeAt(inner, [...path, name], choices)] as const
    })
    return Object.fromEntries(members.filter(([, value]) => value !== undefined))
  }
  if (Array.isArray(before) && Array.isArray(mine) && Array.isArray(theirs)) {
    const merged = mergeLists({ before, mine, theirs }, path, choices)
    if (merged !== null) return merged
  }
  choices.clashes.push({ path, before, mine, theirs })
  return choices.theirs.includes(path.join('.')) ? theirs : mine
}

type Lists = {
  readonly before: readonly unknown[]
  readonly mine: readonly unknown[]
  readonly theirs: readonly unknown[]
}

/** Null: both changed the same part of the list, and one of them its length. */
function mergeLists(lists: Lists, path: Path, choices: Choices): unknown {
  const { before, mine, theirs } = lists
  if (mine.length === before.length && theirs.length === before.length) {
    return before.map((element, at) => {
      const inner = { before: element, mine: mine[at], theirs: theirs[at] }
      return mergeAt(inner, [...path, at], choices)
    })
  }
  const [a, b] = [changedPart(before, mine), changedPart(before, theirs)]
  // Two elements added at the same position do not conflict.
  const areBothAdded = a.from === a.to && b.from === b.to && a.from === b.from
  if (areBothAdded) return before.toSpliced(a.from, 0, ...b.elements, ...a.elements)
  if (a.from < b.to && b.from < a.to) return null
  const [first, last] = a.from < b.from || (a.from === b.from && a.to <= b.to) ? [a, b] : [b, a]
  return before
    .toSpliced(last.from, last.to - last.from, ...last.elements)
    .toSpliced(first.from, first.to - first.from, ...first.elements)
}

/** `elements` replace the elements of `before` at indexes `from` to `to`. */
type ChangedPart = {
  readonly from: number
  readonly to: number
  readonly elements: readonly unknown[]
}

function changedPart(before: readonly unknown[], after: readonly unknown[]): ChangedPart {
  const shorter = Math.min(before.length, after.length)
  let from = 0
  while (from < shorter && isSame(before[from], after[from])) from++
  let same = 0
  while (same < shorter - from && isSame(before.at(-1 - same), after.at(-1 - same))) same++
  return { from, to: before.length - same, elements: after.slice(from, after.length - same) }
}

function isSame(a: unknown, b: unknown): boolean {
  if (a === undefined || b === undefined) return a === b
  return canonicalJson(a) === canonicalJson(b)
}
