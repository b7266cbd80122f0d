import type { AuthenticationOptions } from './options.ts'
import {
  fieldLine,
  IDENTITY_FIELDS,
  removeForged,
  type Entitlements,
  type Identity,
  type RequestContext,
} from '../../../gateway/plugin.ts'
import { claimText } from '../../../shared/callers/claims.ts'

/** Header fields that identify the client to a target. */
type IdentityFields = {
  /** Removes the same fields from the client's request, since they would be forged. */
  readonly strip: (context: RequestContext) => void
  readonly tell: (context: RequestContext, identity: Identity, entitlements: Entitlements) => void
}

/**
 * Returns the fields of the options, and the default ones where the options specify no other. Clients can send neither: see `dropForged`.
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
      context.outgoing.added += told.text
    },
  }
}

function lineOf(name: string, value: string | null | undefined): string {
  return value === undefined || value === null ? '' : fieldLine(name, value)
}
