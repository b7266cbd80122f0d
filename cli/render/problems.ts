import type { ProblemList } from '#shared/api/problems.ts'
import type { Colours } from '../command/colour.ts'
import { printable } from '../command/output.ts'

/** Problems with one code that are printed. */
const SHOWN_PER_CODE_MAX = 10

/** Prints each problem with its remedy. Empty if there are none. */
export function renderProblems(
  { items, omitted }: ProblemList,
  { red, yellow, dim }: Colours,
): string {
  const groups = Map.groupBy(items, ({ severity, code }) => `${severity} ${code}`)
  const blocks = [...groups].flatMap(([title, same]) => [
    ...same.slice(0, SHOWN_PER_CODE_MAX).map(({ severity, message, remedy, since }) => {
      const paint = severity === 'error' ? red : yellow
      const start =
        since === undefined ? '' : `  ${dim('since:')} ${printable(since.slice(0, 19))}Z\n`
      return `${paint(title)}: ${printable(message)}\n${start}  ${dim('remedy:')} ${printable(remedy)}\n`
    }),
    ...(same.length > SHOWN_PER_CODE_MAX
      ? [`${title}: ${same.length - SHOWN_PER_CODE_MAX} more, which -o json lists\n`]
      : []),
  ])
  return [...blocks, ...(omitted > 0 ? [`${omitted} further problems are omitted\n`] : [])].join(
    '\n',
  )
}
