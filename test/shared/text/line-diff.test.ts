import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { DIFF_EDITS_MAX, diffLines, withContext } from '#shared/text/line-diff.ts'

describe('a line diff', () => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c', ''), { maxLength: 12 })

  /** Textbook longest common subsequence. */
  const common = (a: readonly string[], b: readonly string[]): number => {
    const table = a.map(() => b.map(() => 0))
    const at = (i: number, j: number): number => table[i]?.[j] ?? 0
    a.forEach((left, i) => {
      b.forEach((right, j) => {
        table[i]![j] = left === right ? at(i - 1, j - 1) + 1 : Math.max(at(i - 1, j), at(i, j - 1))
      })
    })
    return at(a.length - 1, b.length - 1)
  }

  test('contains both texts, and is as short as possible', () => {
    fc.assert(
      fc.property(text, text, (a, b) => {
        const lines = diffLines(`${a.join('\n')}\n`, `${b.join('\n')}\n`)
        const side = (other: string): string[] =>
          lines.filter(({ type }) => type !== other).map((line) => line.text)
        // An empty text still counts as one line.
        const [left, right] = [a.length === 0 ? [''] : a, b.length === 0 ? [''] : b]
        expect(side('added')).toEqual(left)
        expect(side('removed')).toEqual(right)
        expect(lines.filter(({ type }) => type === 'same')).toHaveLength(common(left, right))
      }),
      { numRuns: 2_000 },
    )
  })

  test('shows both texts as a whole beyond the edit limit', () => {
    const count = DIFF_EDITS_MAX
    const before = Array.from({ length: count }, (_, at) => `a${at}`).join('\n')
    const after = Array.from({ length: count }, (_, at) => `b${at}`).join('\n')
    const lines = diffLines(before, after)
    expect(lines).toHaveLength(2 * count)
    expect(lines[0]).toEqual({ type: 'removed', text: 'a0' })
    expect(lines.at(-1)).toEqual({ type: 'added', text: `b${count - 1}` })
  })

  test('shows some context around changes', () => {
    const before = Array.from({ length: 20 }, (_, at) => `line ${at}`)
    const after = before.with(10, 'other')
    const shown = withContext(diffLines(before.join('\n'), after.join('\n')), 2)
    expect(shown.map((line) => line?.text ?? '…')).toEqual([
      'line 8',
      'line 9',
      'line 10',
      'other',
      'line 11',
      'line 12',
    ])
  })
})
