import type { ImportInput } from '../source.ts'
import type { Policies } from './callers/policies.ts'
import type { Loops } from './loops.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { GroupsOf } from './segments.ts'
import type { TykSettings } from './settings.ts'

/** What all parts of one import share. */
export type Context = {
  readonly remarks: Remarks
  readonly settings: TykSettings
  readonly policies: Policies
  readonly input: Pick<ImportInput, 'env' | 'document' | 'read' | 'options'>
  /** Milliseconds since 1970. */
  readonly nowMs: number
  /** Metadata of keys that headers send to targets. They become labels of Consumers. */
  readonly labels: Set<string>
  readonly loops: Loops
  readonly groupsOf: GroupsOf
  /** Fingerprints of the client certificates that APIs list, by the role that admits them. */
  readonly certificates: Map<string, readonly string[]>
  /** The issuers that replace Tyk's OAuth server. */
  readonly issuers: string[]
  /** Values of Secrets by name. */
  readonly secrets: Map<string, string>
}
