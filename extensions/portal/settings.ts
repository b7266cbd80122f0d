// What the options of a portal mean. No schemas here, so that gateways can load this file.
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import { selects, type ApiSelector } from '#shared/routing/groups/references.ts'

type ListedPlan = {
  readonly name: string
  readonly title?: string | undefined
  readonly description?: string | undefined
  readonly access?: 'open' | 'approval' | 'hidden' | undefined
  readonly terms?: string | undefined
}
type LimitName = keyof typeof LIMIT_DEFAULTS

/** A Plan as a portal lists it. */
export type Offer = ListedPlan & { readonly access: NonNullable<ListedPlan['access']> }

/** The defaults of `keys`. */
export const KEY_DEFAULTS = { max: 5, gracePeriod: '24h' } as const

/** The defaults of `limits`. */
export const LIMIT_DEFAULTS = {
  codesPerClientHour: 10,
  codesPerMailboxHour: 5,
  codesPerDomainDay: 300,
  codesPerDay: 2_000,
  signUpsPerDay: 500,
  changesPerAccountDay: 30,
} as const

/** How long a code from a mail is valid. */
export const CODE_MINUTES = 15
/** How long a developer stays logged in. */
export const SESSION_SECONDS = 12 * 3_600
/** How long a gateway accepts the solution of its challenge. The leader remembers a used proof for longer. */
export const PROOF_SECONDS = 600

/** The limits of a portal, with defaults. */
export function resolveLimits({
  limits,
}: {
  readonly limits?: { readonly [Name in LimitName]?: number | undefined } | undefined
}): Record<LimitName, number> {
  return Object.assign({}, LIMIT_DEFAULTS, limits)
}

/** All Plans that a portal lists, including hidden ones. */
export function listOffers({
  plans,
}: {
  readonly plans: readonly (string | ListedPlan)[]
}): readonly Offer[] {
  return plans.map((plan) =>
    typeof plan === 'string'
      ? { name: plan, access: 'open' }
      : { ...plan, access: plan.access ?? 'open' },
  )
}

/** The defaults of `colors`. */
export const COLOR_DEFAULTS = { accent: '#1f56c9' } as const

/** The contrast of two colors `#rrggbb`, from 1 to 21 (WCAG 2.2, "contrast ratio"). */
export function contrastRatio(first: string, second: string): number {
  const [a = 0, b = 0] = [first, second].map((color) =>
    [0.2126, 0.7152, 0.0722].reduce((sum, weight, at) => {
      const value = Number.parseInt(color.slice(1 + 2 * at, 3 + 2 * at), 16) / 255
      return sum + weight * (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4)
    }, 0.05),
  )
  return Math.max(a / b, b / a)
}

/** Whether a portal lists a Publication. Those of the default team may list all, like its Sinks. */
export function showsPublication(
  {
    team,
    options,
  }: { readonly team: string; readonly options: { readonly catalog?: ApiSelector | undefined } },
  publication: DefinitionInput,
): boolean {
  return selects({ ...options.catalog, ...(team !== DEFAULT_TEAM && { team }) }, publication)
}
