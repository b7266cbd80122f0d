import type { AuthenticationOptions } from '../../../plugins/auth/authentication/options.ts'
import type { Entitlements } from './grants.ts'
import type { Identity } from './identity.ts'
import type { RequestContext } from '../../request/context.ts'
import { claimText } from './claims.ts'
import { dropFields, fieldLine } from '../../request/phases/header-edits.ts'

/** Header fields that tell a target who the client is. */
type IdentityFields = {
  /** Removes the same fields from the client's request, since they would be forged. */
  readonly strip: (context: RequestContext) => void
  readonly tell: (context: RequestContext, identity: Identity, entitlements: Entitlements) => void
}

/** Lower-case names of the fields that tell a target by default who the caller is. */
export const IDENTITY_FIELDS = ['x-consumer-name', 'x-consumer-credential', 'x-consumer-roles']

/**
 * Removes identity fields on routes without authentication. The target may trust these fields, because another route
 * sets them. In an internal Api, the calling Api has set them.
 */
export function dropForged(context: RequestContext): undefined {
  if (context.calledBy === null) removeForged(context, IDENTITY_FIELDS)
}

/** Hides the fields from the target, and from later plugins too: a template or a script would take them for the caller. */
function removeForged(context: RequestContext, names: readonly string[]): void {
  // This also covers trailers.
  dropFields(context, names)
  const { fields } = context.exchange
  for (let at = 0; at < fields.count; at++) {
    if (fields.isNamed(at, names)) return fields.keep((each) => !fields.isNamed(each, names))
  }
}

/**
 * Returns the fields of the options, and the default ones where the options name no other. Clients can send neither:
 * see `dropForged`.
 */
export function identityFields(headers: AuthenticationOptions['headers']): IdentityFields {
  const consumerField = headers?.consumer ?? 'X-Consumer-Name'
  const credentialField = headers?.credential ?? 'X-Consumer-Credential'
  const rolesField = headers?.roles ?? 'X-Consumer-Roles'
  const labels = Object.entries(headers?.labels ?? {})
  const metadata = Object.entries(headers?.metadata ?? {})
  const claims = Object.entries(headers?.claims ?? {})
  const more = [...labels, ...metadata, ...claims].map(([, name]) => name)
  const own = [consumerField, credentialField, rolesField, ...more].map((name) =>
    name.toLowerCase(),
  )
  const names = [...new Set([...IDENTITY_FIELDS, ...own])]
  function linesOf(identity: Identity, { roles }: Entitlements): string {
    const { consumer, credential, claims: given } = identity
    // `join` returns a flat string, which V8 need not flatten for each request.
    const usual = [
      consumer === null ? '' : `${consumerField}: ${consumer.name}\r\n`,
      lineOf(credentialField, credential),
      lineOf(rolesField, roles.size === 0 ? null : [...roles].join(',')),
    ]
    if (more.length === 0) return usual.join('')
    return [
      ...usual,
      ...labels.map(([label, name]) => lineOf(name, consumer?.labels[label])),
      ...metadata.map(([key, name]) => lineOf(name, consumer?.spec.metadata?.[key])),
      ...claims.map(([claim, name]) => lineOf(name, claimText(given, claim))),
    ].join('')
  }

  return {
    strip: (context) => removeForged(context, names),
    tell: (context, identity, entitlements) => {
      let { told } = identity
      if (told === null || told.by !== names || told.entitlements !== entitlements) {
        told = { by: names, entitlements, text: linesOf(identity, entitlements) }
        identity.told = told
      }
      context.added += told.text
    },
  }
}

function lineOf(name: string, value: string | null | undefined): string {
  return value === undefined || value === null ? '' : fieldLine(name, value)
}
