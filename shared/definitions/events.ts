import { lazy } from '../base/lazy.ts'
import { registered } from '../registry/registry.ts'
import type { ErrorCode } from '../base/errors.ts'

/** Events of requests, each with the error codes that trigger it. */
export const REQUEST_EVENTS = {
  'auth-failed': [
    'API_KEY_INVALID',
    'CREDENTIALS_INVALID',
    'TOKEN_INVALID',
    'LOGIN_FAILED',
    'TOO_MANY_ATTEMPTS',
  ],
  'key-expired': ['API_KEY_EXPIRED', 'TOKEN_EXPIRED', 'CONSUMER_EXPIRED'],
  'access-denied': [
    'ACCESS_DENIED',
    'API_KEY_DISABLED',
    'API_KEY_UNVERIFIED',
    'CONSUMER_DISABLED',
    'SCOPE_INSUFFICIENT',
  ],
  'over-rate-limit': ['OVER_RATE_LIMIT'],
  'over-quota': ['OVER_QUOTA'],
} as const satisfies Readonly<Record<string, readonly ErrorCode[]>>

/** Events of targets, as seen by one gateway. */
export const TARGET_EVENTS = ['target-down', 'target-up', 'breaker-open', 'breaker-closed'] as const

/** A Certificate expires soon, or has expired. */
export const CERTIFICATE_EVENT = 'certificate-expires'

/** A gateway's counter table is full. */
export const COUNTERS_EVENT = 'counters-full'

/** A share of a quota is used up. Nodes send this event, because they keep the counts. */
export const QUOTA_EVENT = 'quota'

/** The events that extensions derive from revisions, as keys. An extension adds its own with `declare module`. */
export interface RevisionEvents {}

/** Fleet events that are read from the history of definitions. */
export const historyEvents = lazy(
  () =>
    [
      'definition-changed',
      'rollout-changed',
      'certificate-renewed',
      'certificate-failed',
      ...(registered().extensions.flatMap(({ events = [] }) => events) as (keyof RevisionEvents)[]),
    ] as const,
)

/** Fleet events. The leader sends them at least once, each with a stable `id`. */
export const fleetEvents = lazy(
  () =>
    [
      'leader-changed',
      'member-lost',
      'member-back',
      'gateway-behind',
      'gateway-gone',
      'gateway-back',
      ...historyEvents(),
      'backup-failed',
    ] as const,
)

export type RequestEventName = keyof typeof REQUEST_EVENTS
export type TargetEventName = (typeof TARGET_EVENTS)[number]
export type FleetEventName = ReturnType<typeof fleetEvents>[number]

/** The name of any event. */
export type EventName =
  | RequestEventName
  | TargetEventName
  | typeof CERTIFICATE_EVENT
  | typeof QUOTA_EVENT
  | typeof COUNTERS_EVENT
  | FleetEventName

/** Every event that a definition can subscribe to. */
export const eventNames = lazy((): readonly EventName[] => [
  ...(Object.keys(REQUEST_EVENTS) as RequestEventName[]), // The keys of a constant object are its names.
  ...TARGET_EVENTS,
  CERTIFICATE_EVENT,
  QUOTA_EVENT,
  COUNTERS_EVENT,
  ...fleetEvents(),
])
