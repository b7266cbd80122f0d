import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { Grants } from './grants.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { Referers } from './referers.ts'

/** A Consumer in the form that requests use. Immutable: a change of the definition creates a new one. */
export type Consumer = {
  readonly name: string
  readonly team: string
  readonly isEnabled: boolean
  /** Milliseconds since 1970. Infinity: never. */
  readonly expiresAtMs: number
  readonly labels: Readonly<Record<string, string>>
  readonly spec: Omit<ConsumerSpec, 'credentials'>
  /** What the Consumer is entitled to. Consumers with the same entitlements mostly share one object. */
  readonly grants: Grants
  /** Null: any. */
  readonly networks: Networks | null
  /** Null: any. */
  readonly referers: Referers | null
}

/** The Consumer of a definition. */
export function createConsumer(
  name: string,
  labels: Readonly<Record<string, string>> | undefined,
  grants: Grants,
): Consumer {
  const { spec, team } = grants
  const { ips, referers } = spec.allow ?? {}
  return {
    name,
    team,
    isEnabled: spec.enabled ?? true,
    expiresAtMs: parseTimeMs(spec.expiresAt),
    labels: labels ?? NO_LABELS,
    spec,
    grants,
    networks: ips === undefined ? null : new Networks(ips),
    referers: referers === undefined ? null : new Referers(referers),
  }
}

const NO_LABELS = {}

/** Parses a time of a definition to milliseconds since 1970. Infinity if there is none. */
export function parseTimeMs(text: string | undefined): number {
  return text === undefined ? Infinity : Date.parse(text)
}
