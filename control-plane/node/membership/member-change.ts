import { z } from 'zod'
import { RaftwayError } from '#shared/base/errors.ts'
import { isSameRelease } from '#shared/base/features.ts'
import { releaseSchema } from '#shared/schemas/release.ts'
import type { NodeAddress, NodeId } from '../../ports.ts'
import { MEMBERS_MAX } from '../../base/peer-bounds.ts'

const addressSchema = z.strictObject({
  id: z.int().min(1),
  name: z.string().min(1),
  api: z.string(),
  peer: z.string(),
  release: releaseSchema.optional(),
})

/** Extra data of a membership change in the log: the id of the request, and the address of the added node. */
export type MemberContext = {
  /** Identifies the request, so that its caller is notified when the change is applied. */
  readonly request: string
  readonly address: NodeAddress | null
}

const membersSchema = z.object({ members: z.array(addressSchema).max(MEMBERS_MAX) })

const contextSchema = z.strictObject({ request: z.string(), address: addressSchema.nullable() })

/** Encodes the context for a log entry. */
export function encodeMemberContext(context: MemberContext): Uint8Array {
  return Buffer.from(JSON.stringify(context))
}

/**
 * Decodes the context of an entry. Null if there is none, as when leaving a joint membership. Throws STORAGE_CORRUPT.
 */
export function decodeMemberContext(bytes: Uint8Array): MemberContext | null {
  if (bytes.length === 0) return null
  try {
    return contextSchema.parse(JSON.parse(Buffer.from(bytes).toString()))
  } catch (cause) {
    throw new RaftwayError('STORAGE_CORRUPT', 'a membership change in the log is damaged', {
      cause,
    })
  }
}

const joinSchema = addressSchema.extend({
  replaces: z.int().min(1).optional(),
})

/** A request to join. */
export type Join = {
  readonly address: NodeAddress
  /** The member that the node asks to replace, or null. */
  readonly replaces: NodeId | null
}

/** Returns null if the value is not a valid join request. */
export function parseJoin(value: unknown): Join | null {
  const parsed = joinSchema.safeParse(value)
  if (!parsed.success) return null
  const { replaces = null, ...address } = parsed.data
  return { address, replaces }
}

/** The members listed in a response to `hello`; empty if the response is invalid. */
export function parseMembers(body: unknown): readonly NodeAddress[] {
  const parsed = membersSchema.safeParse(body)
  return parsed.success ? parsed.data.members : []
}

/** Whether two descriptions of a node are equal. */
export function isSameAddress(a: NodeAddress, b: NodeAddress): boolean {
  return (
    a.name === b.name && a.api === b.api && a.peer === b.peer && isSameRelease(a.release, b.release)
  )
}
