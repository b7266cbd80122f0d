import type { Kind } from '#shared/definitions/kinds.ts'
import type { Path, Schema } from './schema.ts'

/** Fields whose text is the name of another definition. */
const REFERENCES: Readonly<Record<string, Kind>> = {
  upstream: 'Upstream',
  api: 'Api',
  apis: 'Api',
  plans: 'Plan',
  secret: 'Secret',
  consumer: 'Consumer',
  consumers: 'Consumer',
  anonymous: 'Consumer',
  team: 'Team',
  sharedWith: 'Team',
}

/** Returns the kind that the field at a path references, or null. */
export function referenceAt(path: Path, forms: readonly Schema[]): Kind | null {
  if (!forms.some(({ type }) => type === 'string')) return null
  const field = path.findLast((step) => typeof step === 'string')
  return REFERENCES[String(field)] ?? null
}
