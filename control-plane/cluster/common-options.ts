import type { CommonOptions } from '../ports.ts'

type NamedOptions = CommonOptions & { readonly name: string }

/** Describes the options that prevent two nodes from sharing a cluster, or returns null. Skips those that are omitted. */
export function describeDifference(a: NamedOptions, b: NamedOptions): string | null {
  if (!hasSameAuth(a.auth, b.auth)) {
    return `${a.name} runs with --auth ${a.auth}, and ${b.name} with --auth ${b.auth}`
  }
  if (canShareSecrets(a.sealKeyIds, b.sealKeyIds)) return null
  return `${a.name} runs ${sealKeyText(a.sealKeyIds)}, and ${b.name} ${sealKeyText(b.sealKeyIds)}`
}

/** A single node with an open API would make its callers admins of the whole cluster. */
export function hasSameAuth(a: CommonOptions['auth'], b: CommonOptions['auth']): boolean {
  return a === undefined || b === undefined || a === b
}

/**
 * Whether each node can open secrets that the other seals with its first key. Nodes may differ in other keys, so that
 * keys can be rotated.
 */
function canShareSecrets(a: CommonOptions['sealKeyIds'], b: CommonOptions['sealKeyIds']): boolean {
  if (a === undefined || b === undefined) return true
  const [[firstOfA], [firstOfB]] = [a, b]
  if (firstOfA === undefined || firstOfB === undefined) return firstOfA === firstOfB
  return b.includes(firstOfA) && a.includes(firstOfB)
}

function sealKeyText([first]: readonly string[] = []): string {
  return first === undefined ? 'without --seal-key' : `with seal key ${first}`
}
