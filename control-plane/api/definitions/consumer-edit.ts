import type { ConsumerSpec } from '../../../shared/definitions/consumers/consumer.ts'
import type { Definition, DefinitionInput } from '../../../shared/definitions/kinds.ts'
import { parseDefinition } from '../../../shared/definitions/parse.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { sealDefinition } from '../../access/seal-definition.ts'
import { marksOf } from '../../access/shown-hashes.ts'
import type { WritePlan } from '../write.ts'
import type { ApiContext } from '../context.ts'
import { placed, sealingFailed } from './sealing.ts'

/** Reasons that the history shows, by call. */
const MESSAGES = {
  'key-create': 'new key',
  'key-rotate': 'new key in place of another',
  'key-revoke': 'key revoked',
  'password-set': 'new password',
  'password-remove': 'password revoked',
  'hmac-add': 'new secret for signatures',
  'hmac-remove': 'secret for signatures revoked',
} as const

/** A change to the credentials of one Consumer. */
type ConsumerEdit<Told> = {
  /** Identifies a repeated call. Must not contain secrets: see `WriteRequest`. */
  readonly asked: Readonly<Record<string, unknown>> & { readonly call: keyof typeof MESSAGES }
  readonly change: (spec: ConsumerSpec) => ConsumerSpec
  /** Whether the stored credentials were created by this attempt. Omitted if the call creates no secret. */
  readonly stands?: (spec: ConsumerSpec) => boolean
  /** Additional members of the response. `secret` is included only if it was stored. */
  readonly tell: () => {
    readonly told: Told
    readonly secret?: Readonly<Record<string, string>>
  }
}

/**
 * Creates the write for a credential change. A new secret is returned once. If an earlier attempt with the same
 * Idempotency-Key created a different secret, that one is lost. Then the call fails with SECRET_SHOWN_ONCE, instead of
 * returning a secret that was never stored.
 */
export function planEdit<Told>(
  {
    api,
    params: { name },
    query,
  }: {
    readonly api: ApiContext
    readonly params: { readonly name: string }
    readonly query: { readonly dryRun: boolean }
  },
  edit: ConsumerEdit<Told>,
): WritePlan<
  { readonly kind: 'Consumer'; readonly name: string; readonly revision: number } & Told
> {
  const { asked } = edit
  const status = edit.stands === undefined ? 200 : 201
  return {
    action: {
      type: 'edit',
      kind: 'Consumer',
      name,
      asked,
      change: (current) => changed(api, { name, current }, edit),
    },
    message: MESSAGES[asked.call],
    hiddenPath: 'operations.0',
    answer({ revision }) {
      const { told, secret } = edit.tell()
      const about = { kind: 'Consumer' as const, name, revision, ...told }
      // A dry run stores nothing, so it returns no secret.
      if (query.dryRun) return { status, revision, body: about }
      const current = api.plane.state.get('Consumer', name)
      const spec = current?.kind === 'Consumer' ? current.spec : {}
      if (edit.stands?.(spec) === false) {
        const detail = `An earlier attempt of this request has changed ${name}. Its secret was shown only once.`
        throw new RaftwayError('SECRET_SHOWN_ONCE', detail, { extra: { revision } })
      }
      return { status, revision, body: { ...about, ...secret } }
    },
  }
}

function changed(
  api: ApiContext,
  { name, current }: { readonly name: string; readonly current: Definition | undefined },
  edit: ConsumerEdit<unknown>,
): DefinitionInput {
  if (current?.kind !== 'Consumer')
    throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no Consumer named ${name}.`)
  const { kind, labels, spec } = current
  const parsed = parseDefinition({
    kind,
    name,
    ...(labels === undefined ? {} : { labels }),
    spec: edit.change(spec),
  })
  if (!parsed.ok) {
    const detail = `Consumer ${name} would not be valid; nothing was changed.`
    throw new RaftwayError('INVALID_DEFINITION', detail, { issues: parsed.issues })
  }
  const sealed = sealDefinition(parsed.value, {
    keys: api.sealKeys,
    current,
    mark: marksOf(api.plane.state.access),
  })
  if (sealed.ok) return sealed.definition
  throw sealingFailed(placed(sealed, ''), sealed.isKeyMissing)
}
