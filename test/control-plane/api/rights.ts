import type { Role } from '#shared/definitions/consumers/access.ts'

/** The roles that may make each call. `open`: no token is checked. */
export type Rights = Readonly<Record<string, readonly Role[] | 'open'>>

export const READERS: readonly Role[] = ['admin', 'editor', 'viewer']
export const WRITERS: readonly Role[] = ['admin', 'editor']
export const NOBODY_ELSE: readonly Role[] = ['admin']
