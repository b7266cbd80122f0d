import { isMap, isScalar, isSeq, type Node, type Range } from 'yaml'

/** A part of a text. `to` is the offset after it. `isWhole`: false if only an ancestor of the value exists. */
export type TextRange = { readonly from: number; readonly to: number; readonly isWhole: boolean }

/**
 * Returns the range of the value at `path` with its name, or the name of its deepest ancestor that exists. Keys may
 * contain dots, as labels do, so the longest matching key wins.
 */
export function locate(root: Node | null, path: readonly string[]): TextRange | null {
  let here: unknown = root
  let range = root?.range ?? null
  let at = 0
  while (at < path.length) {
    const step = stepInto(here, path, at)
    if (step === null) break
    range = step.range ?? range
    here = step.value
    at += step.taken
  }
  if (range === null) return null
  const [from, nameEnd] = range
  const valueEnd = isScalar(here) ? here.range?.[1] : undefined
  return { from, to: valueEnd ?? nameEnd, isWhole: at === path.length }
}

type Step = {
  readonly value: unknown
  /** The range of the name, or of a list element. */
  readonly range: Range | null
  readonly taken: number
}

function stepInto(node: unknown, path: readonly string[], at: number): Step | null {
  if (isSeq<Node>(node)) {
    const value = node.items[Number(path[at])]
    return value === undefined ? null : { value, range: value.range ?? null, taken: 1 }
  }
  if (!isMap<Node, Node | null>(node)) return null
  for (let taken = path.length - at; taken > 0; taken--) {
    const name = path.slice(at, at + taken).join('.')
    const pair = node.items.find(({ key }) => isScalar(key) && String(key.value) === name)
    if (pair !== undefined) return { value: pair.value, range: pair.key.range ?? null, taken }
  }
  return null
}
