import { z } from 'zod'

/** Parses a release from another node or the disk. */
export const releaseSchema = z.object({
  version: z.string().min(1).max(64),
  featureLevel: z.int().min(1),
  kinds: z.array(z.string().max(64)).readonly().optional(),
  plugins: z.array(z.string().max(64)).readonly().optional(),
})
