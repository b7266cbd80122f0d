import { diffLines, type DiffLine } from '../../../shared/text/line-diff.ts'

/** Three versions of a YAML text: as the user wrote it, as the library formats it, and the formatted text after an edit. */
export type FormattedEdit = {
  readonly written: string
  readonly formatted: string
  readonly edited: string
}

/** Applies an edit to the text as it was written: lines that the edit does not touch keep their spaces and quotes. */
export function keepFormat({ written, formatted, edited }: FormattedEdit): string {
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
