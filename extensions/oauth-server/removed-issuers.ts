// A removed issuer leaves a TokenIssuer without keys, until an API has its URL again. Without one, `jwt` would fetch keys from whoever
// serves that URL next. It stays even if nothing refers to it, because a rollback may restore a reference.
import { hash } from 'node:crypto'
import type { ProposedWrite, Warning } from '#control-plane/admission/rule.ts'
import type { Operation } from '#control-plane/ports.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { listIssuers } from '#shared/routing/teams/issuers.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { findIssuer } from './key-sets.ts'

const kind = 'TokenIssuer'

/** Returns the operations that reserve the URLs which a write gives up, and that release those which it uses again. */
export function reserveUrls(write: ProposedWrite): readonly Operation[] {
  const [old, current] = [listUrls(write, 'before'), listUrls(write, 'after')]
  const reused = [...current].map(nameOf).filter((name) => write.before(kind, name))
  return [
    ...Array.from(old.difference(current), (issuer): Operation => {
      const spec = { groups: [], issuer, keys: [], salt: '' }
      return { op: 'put', definition: { kind, name: nameOf(issuer), spec }, ifRevision: null }
    }),
    ...reused.map((name): Operation => ({ op: 'delete', kind, name, ifRevision: null })),
  ]
}

/** Warns about the definitions that still list an issuer which the write removes. */
export function warnAboutRemovals(write: ProposedWrite): readonly Warning[] {
  const removed = listUrls(write, 'before').difference(listUrls(write, 'after'))
  if (removed.size === 0) return []
  return [...write.listOf('Defaults'), ...write.listOf('Api')].flatMap((subject) =>
    listIssuers(subject).flatMap(({ name, path }) => {
      const text = `${definitionKey(subject.kind, subject.name)}: ${path} is the removed issuer ${name}, so its tokens are refused: remove it there too`
      return removed.has(name) ? { subject, text } : []
    }),
  )
}

/** Reports new references to removed issuers. */
export function removedIssuerIssues({
  edited,
  before,
  after,
}: ProposedWrite): readonly CompileIssue[] {
  return edited.flatMap((definition) => {
    const removed = listIssuers(definition).filter(({ name }) => after(kind, nameOf(name)))
    const old = removed.length === 0 ? undefined : before(definition.kind, definition.name)
    const known = new Set(old && listIssuers(old).map(({ name }) => name))
    const message =
      'is an issuer that was removed from this cluster: have an admin add it again, or use another URL for an outside issuer'
    return removed.flatMap(({ name, path }) =>
      known.has(name) ? [] : { kind: definition.kind, name: definition.name, path, message },
    )
  })
}

function listUrls({ changes }: ProposedWrite, side: 'before' | 'after'): ReadonlySet<string> {
  const apis = changes.filter((change) => change.kind === 'Api')
  return new Set(apis.flatMap((change) => findIssuer(change[side]?.value)?.issuer ?? []))
}

function nameOf(url: string): string {
  return `removed.${hash('sha256', url).slice(0, 32)}`
}
