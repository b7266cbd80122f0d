import { crc32 } from 'node:zlib'
import { yieldToEventLoop } from '#shared/process/turns.ts'
import type { SnapshotView } from '../ports.ts'

// Many definitions per file, for kinds with more than DEFINITION_FILES_OF_A_KIND_MAX of them. File systems, backups and git handle a
// million small files badly. The hash of its name selects a definition's file, so each change rewrites only one file:
//
//   consumer/_0a3.json   [                                one definition per line, as it is hashed, in order of name
//                        {"kind":"Consumer","name":"alice", … },
//                        {"kind":"Consumer","name":"bob", … }
//                        ]
//
// No definition has a name that begins with an underscore.

const BUNDLES = 4_096
const NAMES_AT_ONCE = 20_000

/** Name of the shared file for a definition. */
export function bundleName(name: string): string {
  return fileName(bundleNumber(name))
}

/** The text of a shared file; null if it has no definitions. `texts` is by name. */
export function bundleText(texts: ReadonlyMap<string, string>): string | null {
  if (texts.size === 0) return null
  const lines = [...texts].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, text]) => text)
  return `[\n${lines.join(',\n')}\n]\n`
}

/** The texts in a shared file by name. Ignores everything that is not a definition. */
export function readBundle(text: string | null): Map<string, string> {
  const texts = new Map<string, string>()
  for (const line of (text ?? '').split('\n')) {
    const name = /^\{"kind":"\w+","name":"([^"]+)"/.exec(line)?.[1]
    if (name !== undefined) texts.set(name, line.replace(/,$/, ''))
  }
  return texts
}

/** The definitions of one shared file. */
export type Bundle = {
  readonly file: string
  /** Their positions in the view. */
  readonly places: Uint32Array
}

/** Distributes the definitions of a kind over shared files. Lets other work run in between. */
export async function buildBundles(view: SnapshotView): Promise<readonly Bundle[]> {
  const numbers = new Uint16Array(view.count)
  const ends = new Uint32Array(BUNDLES)
  for (let place = 0; place < view.count; place++) {
    const number = bundleNumber(view.nameAt(place))
    numbers[place] = number
    ends[number] = (ends[number] ?? 0) + 1
    if (place % NAMES_AT_ONCE === 0) await yieldToEventLoop()
  }
  const bundles = Array.from(ends, (count, number) => ({
    file: fileName(number),
    places: new Uint32Array(count),
  }))
  ends.fill(0)
  for (let place = 0; place < view.count; place++) {
    const number = numbers[place] ?? 0
    const to = ends[number] ?? 0
    const places = bundles[number]?.places
    if (places !== undefined) places[to] = place
    ends[number] = to + 1
  }
  return bundles.filter(({ places }) => places.length > 0)
}

/** The texts of a shared file by name. */
export function readTexts(view: SnapshotView, { places }: Bundle): ReadonlyMap<string, string> {
  return new Map(Array.from(places, (place) => [view.nameAt(place), view.textAt(place)]))
}

function bundleNumber(name: string): number {
  return crc32(name) % BUNDLES
}

function fileName(number: number): string {
  return `_${number.toString(16).padStart(3, '0')}.json`
}
