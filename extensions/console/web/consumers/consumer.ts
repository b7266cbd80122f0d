import type { ApiKey, CONSUMERS } from '#shared/api/consumers.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import type { ResponseOf } from '#shared/api/contract.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import { call } from '../shell/api.ts'
import { announce } from '../shell/live.ts'

export type StoredConsumer = DefinitionResponse<ConsumerSpec | undefined>

/** The state of a Consumer or a key. */
export type State = 'active' | 'disabled' | 'expired'

type Validity = { readonly enabled?: boolean | undefined; readonly expiresAt?: string | undefined }

/** Returns whether a Consumer or a key may be used at `nowMs`. */
export function credentialState({ enabled, expiresAt }: Validity, nowMs: number): State {
  if (enabled === false) return 'disabled'
  return expiresAt !== undefined && Date.parse(expiresAt) <= nowMs ? 'expired' : 'active'
}

/** Shows a key as people recognise it: `rwk_AbCd…wxyz`. */
export function keyText({ prefix = '', lastFour = '' }: ApiKey): string {
  return `${prefix}…${lastFour}`
}

/** All words that a search may find, in lower case. */
export function searchWords({ name, labels = {}, spec }: StoredConsumer): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}:${value}`)
  const keys = spec?.credentials?.keys?.map((key) => `${key.name} ${keyText(key)}`) ?? []
  const subjects = spec?.credentials?.subjects?.map(({ subject }) => subject) ?? []
  return [name, ...pairs, ...(spec?.plans ?? []), ...(spec?.roles ?? []), ...keys, ...subjects]
    .join(' ')
    .toLowerCase()
}

/** How long a change of a key waits for gateways, in milliseconds. */
const WAIT_MS = 15_000

/** A key that was just created, with its secret. */
export type MadeKey = ResponseOf<typeof CONSUMERS.createKey>

/** Changes a credential, and waits until gateways have applied it. `line` is method and path below the Consumer. Throws ApiError. */
export async function changeCredential<T>(
  consumer: string,
  line: string,
  json?: unknown,
): Promise<T> {
  const [method = '', path = ''] = line.split(' ')
  const written = await call<T & { readonly revision: number }>(
    `${method} v1/consumers/${encodeURIComponent(consumer)}/${path}?wait=applied&timeoutMs=${WAIT_MS}`,
    json === undefined ? {} : { json },
  )
  const changes = [{ kind: 'Consumer', name: consumer }]
  announce({ revision: written.revision, changes })
  return written
}
