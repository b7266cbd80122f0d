import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { replaceFile } from '#shared/process/files.ts'
import { identitySchema, nodeAddressSchema } from './formation-state.ts'

/** The card's file in a data directory. */
export const CARD = 'member.json'

const cardSchema = identitySchema.extend({
  name: z.string(),
  members: z.array(nodeAddressSchema).max(64),
})

/**
 * The node's identity and the members that it knows, stored outside the database. The node uses it to find its cluster
 * if the database is damaged.
 */
export type MemberCard = z.infer<typeof cardSchema>

const fileSchema = z.object({ sha256: z.string(), card: z.unknown() })

/** Reads the card of a data directory. Returns null if it is missing or damaged. */
export async function readMemberCard(dataDir: string): Promise<MemberCard | null> {
  try {
    const file = fileSchema.parse(JSON.parse(await readFile(join(dataDir, CARD), 'utf8')))
    if (file.sha256 !== checksum(file.card)) return null
    return cardSchema.parse(file.card)
  } catch {
    // The card is only a fallback. Without it, the node uses `--join`.
    return null
  }
}

/** Replaces the card atomically. */
export async function writeMemberCard(dataDir: string, card: MemberCard): Promise<void> {
  const text = `${JSON.stringify({ sha256: checksum(card), card }, null, 2)}\n`
  await replaceFile(join(dataDir, CARD), text)
}

function checksum(card: unknown): string {
  return hash('sha256', JSON.stringify(card))
}
