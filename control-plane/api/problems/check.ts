import type { Gateway } from '#shared/api/gateways.ts'
import type { Problem } from '#shared/api/problems.ts'
import { splitKey } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { MemberStatus } from '../../ports.ts'
import type { IncomingCall } from '../calls.ts'

/** A problem lists at most this many entries in `related`. */
export const RELATED_MAX = 100

/** What checks read. Its lists contain only what the caller may see, and so must everything that a check reports. */
export type Installation = Pick<IncomingCall, 'api' | 'request'> & {
  readonly members: readonly MemberStatus[]
  readonly gateways: readonly Gateway[]
  /** The Defaults, and all APIs, Upstreams, Listeners and Streams. */
  readonly definitions: readonly Definition[]
}

/** `isSymptom`: if an error involves the same definition or service, that error is the cause, and this is only a warning. */
export type Finding = Problem & { readonly isSymptom?: boolean }

/** Runs only when a client asks for the problems. A RaftwayError becomes the warning NOT_CHECKED. */
export type Check = (installation: Installation) => Iterable<Finding> | AsyncIterable<Finding>

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: adds to `GET /v1/problems`, which `raftway doctor`, `raftway describe` and the console show. */
    problemCheck: Check
  }
}

/** The name of a definition in a sentence: `API shop` for `Api/shop`. */
export function formatKey(key: string): string {
  const { kind, name } = splitKey(key)
  return `${kind === 'Api' ? 'API' : kind} ${name}`
}
