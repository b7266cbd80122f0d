import { setTimeout as pause } from 'node:timers/promises'
import { colours, type Colours } from '../command/colour.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '../command/failures.ts'
import { printable } from '../command/output.ts'
import type { ControlClient } from '../client/control-client.ts'
import type { Format } from '../definitions.ts'
import { loadServices } from '../extensions.ts'
import type { Listed, ListingQuery } from './listed.ts'

/** How often `--watch` reads a list again. */
const WATCH_MS = 1_000

/** A list of `raftway get` that shows what is running, not definitions. */
export type Listing = {
  /** Its word on the command line. It ends in `s`, which may be omitted. */
  readonly plural: string
  /** The options that it supports, besides the name. */
  readonly filters: readonly ('group' | 'label')[]
  /** Throws as the client does. */
  read(client: ControlClient, query: ListingQuery, colours: Colours): Promise<Listed>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In commands: a list for `raftway get` and `raftway describe`. */
    listing: Listing
  }
}

/** Returns the lists of the core and of all extensions. */
export async function listListings(): Promise<readonly Listing[]> {
  return [
    {
      plural: 'gateways',
      filters: ['group', 'label'],
      read: async (...args) => (await import('./gateways.ts')).readGateways(...args),
    },
    {
      plural: 'targets',
      filters: ['group'],
      read: async (...args) => (await import('./targets.ts')).readTargets(...args),
    },
    ...(await loadServices()).findAll('listing'),
  ]
}

/** Finds a list by its plural or singular. */
export async function findListing(word: string): Promise<Listing | undefined> {
  const lower = word.toLowerCase()
  return (await listListings()).find(({ plural }) => plural === lower || plural === `${lower}s`)
}

/** Prints a list. With `watch`, prints it again after each change, until the process is stopped. Throws as the client does. */
export async function showListing(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  listing: Listing,
  query: ListingQuery & { readonly watch?: boolean | undefined },
): Promise<void> {
  const signal = query.watch === true ? terminal.captureStop() : null
  const waitToRepeat = async (): Promise<boolean> =>
    signal !== null && (await pause(WATCH_MS, true, { signal }).catch(() => false))
  let last: Listed | null = null
  do {
    const listed = await listing.read(client, query, colours(terminal))
    if (query.name !== undefined && listed.text === '' && signal === null) {
      const text = `nothing is named "${query.name}". See: raftway get ${listing.plural}`
      throw new CommandFailure(EXIT.notFound, text)
    }
    // The JSON has times that change with every call.
    if (listed.text !== last?.text) {
      const isTable =
        query.output === undefined || query.output === 'table' || query.output === 'wide'
      if (last !== null && query.output !== 'json')
        terminal.out(query.output === 'yaml' ? '---\n' : '\n')
      terminal.out(await format(listed, listing, query.output))
      if (isTable || listed.text !== '') for (const note of listed.notes) terminal.log(note)
    }
    last = listed
  } while (await waitToRepeat())
}

async function format(
  { json, names, text }: Listed,
  { plural }: Listing,
  output: Format | undefined,
): Promise<string> {
  if (output === 'json') return `${JSON.stringify(json, null, 2)}\n`
  if (output === 'yaml')
    return (await import('yaml')).stringify(json, { aliasDuplicateObjects: false })
  return output === 'name'
    ? names.map((name) => `${plural.slice(0, -1)}/${printable(name)}\n`).join('')
    : text
}
