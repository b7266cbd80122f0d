import type { Alarm } from '#shared/base/alarms.ts'
import type { Colours } from '../command/colour.ts'
import { renderTable } from './table.ts'

/** An alarm, and the node or gateway that has it. */
export type SourcedAlarm = Alarm & { readonly source: string }

/** Collects the alarms of nodes or gateways. */
export function collectAlarms(
  sources: readonly { readonly name: string; readonly alarms?: readonly Alarm[] | undefined }[],
): readonly SourcedAlarm[] {
  return sources.flatMap(({ name, alarms = [] }) =>
    alarms.map((each) => ({ source: name, ...each })),
  )
}

/** Prints a table of alarms after an empty line, or nothing if there are none. `title` is the heading of the source column. */
export function renderAlarms(
  title: string,
  alarms: readonly SourcedAlarm[],
  { red }: Colours,
): string {
  if (alarms.length === 0) return ''
  const rows = alarms.map(({ source, name, since, reason }) => [
    source,
    red(name),
    since.replace(/\.\d+Z$/, 'Z'),
    reason,
  ])
  return `\n${renderTable([title, 'ALARM', 'SINCE', 'REASON'], rows)}`
}
