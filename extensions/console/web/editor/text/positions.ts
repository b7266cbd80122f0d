import type { Issue } from '#shared/base/errors.ts'
import { locate } from '#shared/text/yaml-positions.ts'
import { parseText, type TextFault } from './draft.ts'

/** Locates issues in the text. */
export function placeIssues(text: string, issues: readonly Issue[]): readonly TextFault[] {
  if (issues.length === 0) return []
  const { contents } = parseText(text)
  return issues.map(({ path, message }) => {
    const place = locate(contents, path === '' ? [] : path.split('.'))
    if (place === null) return { from: 0, to: 0, message: `${path}: ${message}` }
    // A missing field has no position, so the issue is attached to its parent and must name the field.
    const words = place.isWhole ? message : `${path}: ${message}`
    return { from: place.from, to: Math.min(place.to, endOfLine(text, place.from)), message: words }
  })
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from)
  return end === -1 ? text.length : end
}
