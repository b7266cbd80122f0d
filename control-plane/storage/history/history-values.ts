import { isSelfService } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../../base/stored-definition.ts'
import type { HistoryChange, HistoryRecord } from '../../ports.ts'

// Format of a revision in the history. It consists of one value, or of several if it is large. Each value is lines of
// text:
//
//   the first:  head | change …
//   the others: nothing | change …
//   a change:   text of the definition as it is now, empty when it was deleted
//               how it was before: empty when it did not exist, else its text, or how that differs from what it is now:
//               <its revision> <characters in common at the beginning> <at the end, before the numbers> <what is between>

/** The head of a revision. Its changes follow. */
export type HistoryHead = Omit<HistoryRecord, 'changes'> & { readonly count: number }

/** One value of a revision. Only the first has a head. */
export type HistoryPart = {
  readonly head: HistoryHead | null
  readonly changes: readonly HistoryChange[]
}

/** No further changes are added to a value of this length. */
const VALUE_CHARS = 64 * 1024
/** Strings are compared in chunks of this length first, which is three times as fast as by character. */
const STEP_CHARS = 64
const DIFFERENCE = /^(\d+) (\d+) (\d+) (.*)$/s

/** The values of a revision, each with its position: 0, or the number of its first change, counted from 1. */
export function* historyTexts(
  history: HistoryRecord<StoredDefinition>,
): Generator<{ readonly at: number; readonly text: string }> {
  const { changes, ...rest } = history
  const head: HistoryHead = { ...rest, count: changes.length }
  let at = 0
  let text = JSON.stringify(head)
  for (const [i, { after, before }] of changes.entries()) {
    if (text.length >= VALUE_CHARS) {
      yield { at, text }
      at = i + 1
      text = ''
    }
    text += `\n${after === null ? '' : after.text}\n${beforeText(after, before)}`
  }
  yield { at, text }
}

/** Decodes a value of a revision. Its checksum was verified, so this program wrote it. */
export function historyPart(at: number, stored: string): HistoryPart {
  const lines = stored.split('\n')
  const changes: HistoryChange[] = []
  for (let i = 1; i < lines.length; i += 2)
    changes.push(toChange(lines[i] ?? '', lines[i + 1] ?? ''))
  return { head: at > 0 ? null : (JSON.parse(lines[0] ?? '') as HistoryHead), changes }
}

/** Decodes only the head, from the value at position 0. */
export function historyHead(stored: Buffer): HistoryHead {
  const end = stored.indexOf('\n')
  return JSON.parse(stored.toString('utf8', 0, end === -1 ? stored.length : end)) as HistoryHead
}

/** Whether a revision is deleted as soon as it is compacted. It has only one value, so readers never find a part of it. */
export function isShortLived(head: HistoryHead): boolean {
  return isSelfService(head) && head.count === 1
}

function toChange(now: string, then: string): HistoryChange {
  const after = now === '' ? null : (JSON.parse(now) as Definition)
  const text =
    then === '' || then.startsWith('{') || after === null ? then : previousText(then, now, after)
  const before = text === '' ? null : (JSON.parse(text) as Definition)
  const { kind, name } = (after ?? before) as Definition // At least one of them exists, or there would be no change.
  return { op: after === null ? 'delete' : 'put', kind, name, after, before }
}

/** Encodes the previous definition as a difference, because most changes affect one place. */
function beforeText(after: StoredDefinition | null, before: StoredDefinition | null): string {
  if (before === null) return ''
  const { text } = before
  if (after === null || after.createdRevision !== before.createdRevision) return text
  const now = withoutNumbers(after.text, after)
  const then = withoutNumbers(text, before)
  if (now === null || then === null) return text
  const start = commonStart(now, then)
  const end = commonEnd(now, then, Math.min(now.length, then.length) - start)
  const piece = then.slice(start, then.length - end)
  // A surrogate pair cannot be split.
  return piece.isWellFormed() ? `${before.revision} ${start} ${end} ${piece}` : text
}

function previousText(difference: string, now: string, after: Definition): string {
  const [, revision, start, end, piece] = DIFFERENCE.exec(difference) ?? []
  const { createdRevision } = after
  const rest = now.slice(0, -numbersText(after).length)
  const numbers = numbersText({ revision: Number(revision), createdRevision })
  return rest.slice(0, Number(start)) + piece + rest.slice(rest.length - Number(end)) + numbers
}

type Numbers = Pick<Definition, 'revision' | 'createdRevision'>

/** The end of a definition's text. */
function numbersText({ revision, createdRevision }: Numbers): string {
  return `,"revision":${revision},"createdRevision":${createdRevision}}`
}

/** Returns null if the text does not end with these numbers. */
function withoutNumbers(text: string, numbers: Numbers): string | null {
  const end = numbersText(numbers)
  return text.slice(-end.length) === end ? text.slice(0, -end.length) : null
}

function commonStart(a: string, b: string): number {
  const max = Math.min(a.length, b.length)
  let count = 0
  while (
    count + STEP_CHARS <= max &&
    a.slice(count, count + STEP_CHARS) === b.slice(count, count + STEP_CHARS)
  ) {
    count += STEP_CHARS
  }
  while (count < max && a.charCodeAt(count) === b.charCodeAt(count)) count++
  return count
}

/** Compares at most `max` characters. */
function commonEnd(a: string, b: string, max: number): number {
  let [atA, atB] = [a.length, b.length]
  const least = a.length - max
  while (
    atA - STEP_CHARS >= least &&
    a.slice(atA - STEP_CHARS, atA) === b.slice(atB - STEP_CHARS, atB)
  ) {
    atA -= STEP_CHARS
    atB -= STEP_CHARS
  }
  while (atA > least && a.charCodeAt(atA - 1) === b.charCodeAt(atB - 1)) {
    atA--
    atB--
  }
  return a.length - atA
}
