import { diffArrays } from 'diff'

/** Differing lines between two texts. Beyond this, a diff shows the whole old text, then the whole new one. */
export const DIFF_EDITS_MAX = 2_000

/** One line of a diff. */
export type DiffLine = { readonly type: 'same' | 'removed' | 'added'; readonly text: string }

/**
 * Returns the shortest line diff of two texts. Beyond DIFF_EDITS_MAX edits it returns the whole old text, then the whole new one,
 * because such a diff is too long to read line by line.
 */
export function diffLines(before: string, after: string): readonly DiffLine[] {
  const [a, b] = [splitLines(before), splitLines(after)]
  const changes = diffArrays(a, b, { maxEditLength: DIFF_EDITS_MAX }) ?? [
    { value: a, removed: true, added: false },
    { value: b, removed: false, added: true },
  ]
  return changes.flatMap(({ value, removed, added }) =>
    value.map((text): DiffLine => ({ type: removed ? 'removed' : added ? 'added' : 'same', text })),
  )
}

/** Keeps only changed lines, with `context` equal lines around them. `null` marks omitted lines. */
export function withContext(
  lines: readonly DiffLine[],
  context: number,
): readonly (DiffLine | null)[] {
  const isNear = lines.map(() => false)
  lines.forEach(({ type }, at) => {
    if (type === 'same') return
    const last = Math.min(lines.length - 1, at + context)
    for (let near = Math.max(0, at - context); near <= last; near++) isNear[near] = true
  })
  const kept: (DiffLine | null)[] = []
  lines.forEach((entry, at) => {
    if (isNear[at] === true) kept.push(entry)
    else if (kept.length > 0 && kept.at(-1) !== null) kept.push(null)
  })
  if (kept.at(-1) === null) kept.pop()
  return kept
}

function splitLines(text: string): string[] {
  return text === '' ? [] : text.replace(/\n$/, '').split('\n')
}
