import type { ApiKey } from '#shared/api/consumers.ts'

/** Formats the visible part of a key: `rwk_AbCd…wxyz`. */
export function keyText({ prefix, lastFour }: ApiKey): string {
  return `${prefix ?? ''}…${lastFour ?? ''}`
}

/** Returns the state of a key. */
export function keyState({ enabled, expiresAt }: ApiKey, nowMs: number): string {
  if (enabled === false) return 'disabled'
  return expiresAt !== undefined && Date.parse(expiresAt) <= nowMs ? 'expired' : 'good'
}
