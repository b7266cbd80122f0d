import { setTimeout as pause } from 'node:timers/promises'
import type { ControlClient } from '#cli/client/control-client.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { describeError } from '#shared/base/errors.ts'
import { ANALYTICS } from '../contracts.ts'
import { missingNote } from './selection.ts'

/** An access record, as the API returns it. */
export type ListedRecord = ResponseOf<typeof ANALYTICS.listRequests>['items'][number]

type FollowOptions = {
  readonly from: string
  readonly filter: readonly string[] | undefined
  /** How many of the existing records to show first. */
  readonly limit: number
  readonly show: (records: readonly ListedRecord[]) => void
}

const POLL_MS = 1_000
const PAGE_ITEMS = 1_000
const SEEN_MAX = 100_000

/**
 * A record has the time at which its request began, and arrives after it has ended. So each poll covers the recent past again, and
 * looks further back for long requests.
 */
const WINDOWS = [
  { from: '-30s', filter: [] },
  { from: '-1h', filter: ['durationMs:>=15000'] },
]

/** Shows each new record once, oldest first, until the command is stopped. An outage of the nodes does not end it. */
export async function followRequests(
  client: ControlClient,
  { from, filter = [], limit, show }: FollowOptions,
  terminal: Terminal,
): Promise<void> {
  const stop = terminal.captureStop()
  const seen = new BoundedMap<string, true>(SEEN_MAX)
  const list = (start: string, more: readonly string[], most: number) =>
    client.call(ANALYTICS.listRequests, {
      query: { from: start, filter: [...filter, ...more], limit: most },
    })
  const unseen = (items: readonly ListedRecord[]): readonly ListedRecord[] =>
    items.toReversed().filter((item) => {
      const key = JSON.stringify(item)
      const isNew = seen.get(key) === undefined
      // Setting it again keeps it from being evicted while polls still return it.
      seen.set(key, true)
      return isNew
    })
  const poll = async (): Promise<{ records: readonly ListedRecord[]; note: string | null }> => {
    const pages = await Promise.all(WINDOWS.map((each) => list(each.from, each.filter, PAGE_ITEMS)))
    const records = pages.flatMap(({ items }) => unseen(items))
    const note =
      records.length >= PAGE_ITEMS
        ? `more than ${PAGE_ITEMS} requests per second match, so some are skipped: use --filter`
        : missingNote(pages[0]?.missing ?? [])
    return { records: records.sort((a, b) => a.time.localeCompare(b.time)), note }
  }
  // Marks the past as seen. An error in the options ends the command here.
  await poll()
  const { items } = await list(from, [], limit)
  unseen(items)
  show(items.toReversed())
  let reported: string | null = null
  for (;;) {
    await pause(POLL_MS, undefined, { signal: stop }).catch(() => {})
    if (stop.aborted) return
    const { records, note } = await poll().catch((error: unknown) => ({
      records: [],
      note: `${describeError(error)}; trying again`,
    }))
    show(records)
    if (note !== null && note !== reported) terminal.log(note)
    reported = note
  }
}
