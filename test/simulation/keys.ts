import { hash } from 'node:crypto'
import type { Operation } from '#control-plane/ports.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { placementOf } from '../checkers/group-view.ts'

// The definitions that clients of a simulation write for a key. Every second one is a Consumer: Consumers are packed,
// have unique credentials, and are refused while some member does not support them.

/** A credential that many Consumers want, and only one may have. */
const CONTESTED = hash('sha256', 'contested')

export function kindOfKey(name: string): Kind {
  return name.startsWith('k') && Number(name.slice(1)) % 2 === 1 ? 'Consumer' : 'Api'
}

/** Writes a key for one operation of a client. A label names the operation. */
export function putKey(
  name: string,
  op: string,
  options: {
    readonly ifRevision: number | null
    readonly isContested: boolean
    /** An API gets groups that depend on the operation. */
    readonly isPlaced?: boolean
  },
): Operation {
  const kind = kindOfKey(name)
  const spec =
    kind === 'Api'
      ? {
          ...(options.isPlaced === true &&
            placementOf(hash('sha256', op, 'buffer').readUInt16BE())),
          routes: [{ path: `/${name}/` }],
          upstream: { targets: [{ url: 'http://127.0.0.1:9000' }] },
        }
      : {
          credentials: {
            keys: [{ name: 'main', hash: options.isContested ? CONTESTED : hash('sha256', op) }],
          },
        }
  const parsed = parseDefinition({ kind, name, labels: { op }, spec })
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
  return { op: 'put', definition: parsed.value, ifRevision: options.ifRevision }
}

export function deleteKey(name: string, ifRevision: number | null): Operation {
  return { op: 'delete', kind: kindOfKey(name), name, ifRevision }
}

/**
 * Valid reasons to refuse a write of a Consumer without a guard: another Consumer has its credential, or a member does
 * not support Consumers.
 */
export function mayBeRefused(operations: readonly Operation[], code: string | null): boolean {
  const kinds = operations.map((each) => (each.op === 'put' ? each.definition.kind : each.kind))
  return (
    kinds.includes('Consumer') && (code === 'INVALID_DEFINITION' || code === 'FEATURE_UNAVAILABLE')
  )
}

/** Describes two Consumers of a config with the same key. Null if there are none. */
export function sharedKeyIn(config: Iterable<Definition>): string | null {
  const owners = new Map<string, string>()
  for (const definition of config) {
    if (definition.kind !== 'Consumer') continue
    for (const { hash: key } of definition.spec.credentials?.keys ?? []) {
      if (typeof key !== 'string') return `${definition.name} has a key without a hash`
      const other = owners.get(key)
      if (other !== undefined) return `${other} and ${definition.name} have the same key`
      owners.set(key, definition.name)
    }
  }
  return null
}
