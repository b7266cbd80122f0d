import type { ArgumentsOf, Completes, OptionSpecs } from '#shared/registry/command.ts'

/** Options that say which requests a command is about. */
export const SELECTION_OPTIONS = {
  since: {
    type: 'string',
    default: '1h',
    describe: 'how far back: 90s, 15m, 1h, 7d, or a time such as 2026-01-31T12:00Z',
  },
  until: { type: 'string', describe: 'end, in the same form; default now' },
  filter: {
    type: 'list',
    completes: completeFilter,
    describe:
      'only requests with this value, such as api:petstore, status:5xx, path:/v1/*, client:10.0.0.0/8 or !method:GET; may be repeated, all must match',
  },
} as const satisfies OptionSpecs

/** Completes the last field of `--by`. */
export async function completeGroups({
  current,
}: {
  readonly current: string
}): Promise<readonly string[]> {
  const { GROUP_FIELDS } = await import('../store/traffic-query.ts')
  return GROUP_FIELDS.map((field) => current.replace(/[^,]*$/, field))
}

/** Completes the field of a filter, and then the names of APIs or consumers. */
async function completeFilter({
  current,
  namesOf,
}: Parameters<Exclude<Completes, string>>[0]): Promise<readonly string[]> {
  const [field = '', value] = current.split(':')
  if (value !== undefined) return (await namesOf(field)).map((name) => `${field}:${name}`)
  const { STORED_FIELDS } = await import('../store/traffic-query.ts')
  return STORED_FIELDS.filter(({ name }) => name !== 'time').map(({ name }) => `${name}:`)
}

/** The query for the API. It checks the values. */
export function selectionQuery({ since, until, filter }: ArgumentsOf<typeof SELECTION_OPTIONS>) {
  return { from: momentText(since), to: until && momentText(until), filter }
}

/** The API takes a time before now with a minus sign. */
export function momentText(text: string): string {
  return /^(\d+[a-z]+)+$/.test(text.trim()) ? `-${text.trim()}` : text
}

/** The note to show if some nodes did not respond. */
export function missingNote(missing: readonly string[]): string | null {
  if (missing.length === 0) return null
  return `without the requests of ${missing.join(' and ')}, which did not respond`
}
