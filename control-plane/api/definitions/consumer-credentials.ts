import { argon2, randomBytes } from 'node:crypto'
import type { BodyOf } from '#shared/api/contract.ts'
import { CONSUMERS } from '#shared/api/consumers.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { openSecret } from '#shared/definitions/secrets/seal.ts'
import { isSealed } from '#shared/definitions/secrets/secret-values.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import {
  momentText,
  withHmac,
  withKey,
  withoutHmac,
  withoutKey,
  withoutPassword,
  withPassword,
  withRotatedKey,
  type ConsumerKey,
  type NewKey,
} from '../../access/consumer-credentials.ts'
import { localCall, type Call, type IncomingCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Issues } from '../input.ts'
import { writeCall, type WriteIntent } from '../write.ts'
import { ARGON2_SALT_BYTES, argon2Call } from '#shared/definitions/consumers/argon2-hash.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'
import { sealDefinition } from '../../access/seal-definition.ts'
import { createHashRedactor } from '../../access/shown-hashes.ts'
import { findShown, redactorFor } from './shown.ts'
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

/** Calls that wait for a password hash. Further calls are refused. */
const PASSWORDS_WAITING_MAX = 64

let last: Promise<unknown> = Promise.resolve()
let waiting = 0

const KEY_BYTES = 32
/** Number of characters that are stored to recognise a key. The rest still has 220 random bits. */
const PREFIX_CHARS = 8
const PASSWORD_BYTES = 18
const SECRET_BYTES = 32
const KEY_ID_BYTES = 9

/** Calls for the credentials of a Consumer: API keys, passwords and HMAC secrets. A new secret is shown only once. */
export const CREDENTIAL_CALLS: readonly Call[] = [
  localCall(CONSUMERS.listKeys, ({ api, request, params: { name } }) => {
    const consumer = findShown(api, request, { kind: 'Consumer', name })
    return { items: redactorFor(api, request)(consumer).spec.credentials?.keys ?? [] }
  }),
  writeCall(CONSUMERS.createKey, createKey),
  writeCall(CONSUMERS.rotateKey, rotateKey),
  writeCall(CONSUMERS.revokeKey, (call) => {
    const { key } = call.params
    return changeCredentials(call, {
      asked: { call: 'key-revoke', key },
      change: (spec) => withoutKey(spec, key),
      responseMembers: () => ({ told: { key: { name: key } } }),
    })
  }),
  writeCall(CONSUMERS.setPassword, setPassword),
  writeCall(CONSUMERS.revokePassword, (call) => {
    const { username } = call.params
    return changeCredentials(call, {
      asked: { call: 'password-remove', username },
      change: (spec) => withoutPassword(spec, username),
      responseMembers: () => ({ told: { basic: { username } } }),
    })
  }),
  writeCall(CONSUMERS.createHmacSecret, createHmacSecret),
  writeCall(CONSUMERS.revokeHmacSecret, (call) => {
    const { name, keyId } = call.params
    return changeCredentials(call, {
      asked: { call: 'hmac-remove', keyId },
      change: (spec) =>
        withoutHmac(spec, keyId, (each, path) => ({
          ...each,
          secret: reopened(call.api, name, each.secret, path),
        })),
      responseMembers: () => ({ told: { hmac: { keyId } } }),
    })
  }),
]

type Calls = typeof CONSUMERS

function createKey(call: IncomingCall<Calls['createKey']>, body: BodyOf<Calls['createKey']>) {
  const nowMs = call.api.clock.now()
  const made = makeKey(body, nowMs)
  let key: ConsumerKey | null = null
  return changeCredentials(call, {
    asked: { call: 'key-create', ...made.asked },
    change(spec) {
      for (const name of body.apis ?? []) findShown(call.api, call.request, { kind: 'Api', name })
      const added = withKey(spec, made.key, nowMs)
      key = added.key
      return added.spec
    },
    stands: ({ credentials }) => holds(credentials?.keys, made.key.hash),
    responseMembers: () => ({ told: { key }, secret: { secret: made.secret } }),
  })
}

function rotateKey(call: IncomingCall<Calls['rotateKey']>, body: BodyOf<Calls['rotateKey']>) {
  const nowMs = call.api.clock.now()
  const made = makeKey(body, nowMs)
  const { overlapSeconds } = body
  const name = call.params.key
  const untilMs = nowMs + overlapSeconds * 1_000
  let reported: { readonly key: ConsumerKey | null; readonly previous?: ConsumerKey } = {
    key: null,
  }
  return changeCredentials(call, {
    asked: { call: 'key-rotate', key: name, overlapSeconds, ...made.asked },
    change(spec) {
      const { key, previous, ...rotated } = withRotatedKey(spec, {
        name,
        key: made.key,
        untilMs,
        nowMs,
      })
      reported = { key, previous }
      return rotated.spec
    },
    stands: ({ credentials }) => holds(credentials?.keys, made.key.hash),
    responseMembers: () => ({ told: reported, secret: { secret: made.secret } }),
  })
}

type MadeKey = {
  readonly key: NewKey
  readonly secret: string
  readonly asked: Readonly<Record<string, unknown>>
}

/** Creates a random 256-bit key with the name and expiry from the body. Throws INVALID_REQUEST. */
export function makeKey(body: BodyOf<Calls['createKey']>, nowMs: number): MadeKey {
  const { name = null, expiresAt = null, ttlSeconds = null, apis } = body
  const issues = new Issues()
  if (expiresAt !== null && ttlSeconds !== null)
    issues.add('ttlSeconds', 'cannot be combined with expiresAt')
  if (expiresAt !== null && Date.parse(expiresAt) <= nowMs)
    issues.add('expiresAt', 'must be in the future')
  issues.finishBody()
  const end = ttlSeconds === null ? expiresAt : momentText(nowMs + ttlSeconds * 1_000)
  const secret = `rwk_${randomBytes(KEY_BYTES).toString('base64url')}`
  return {
    secret,
    asked: { name, expiresAt, ttlSeconds, ...(apis && { apis }) },
    key: {
      name,
      hash: hashApiKey(secret),
      prefix: secret.slice(0, PREFIX_CHARS),
      lastFour: secret.slice(-4),
      ...(apis && { apis }),
      createdAt: momentText(nowMs),
      ...(end === null ? {} : { expiresAt: end }),
    },
  }
}

function holds(list: readonly ConsumerKey[] | undefined, hash: ConsumerKey['hash']): boolean {
  return list?.some((each) => each.hash === hash) === true
}

async function setPassword(
  call: IncomingCall<Calls['setPassword']>,
  { username, password: given = null }: BodyOf<Calls['setPassword']>,
) {
  const password = given ?? randomBytes(PASSWORD_BYTES).toString('base64url')
  const hash = await hashPassword(password)
  return changeCredentials(call, {
    asked: { call: 'password-set', username },
    change: (spec) => withPassword(spec, { username, hash }),
    stands: ({ credentials }) => credentials?.basic?.some((each) => each.hash === hash) === true,
    responseMembers: () => ({
      told: { basic: { username } },
      ...(given === null ? { secret: { password } } : {}),
    }),
  })
}

function createHmacSecret(
  call: IncomingCall<Calls['createHmacSecret']>,
  { keyId: askedId = null, secret: given = null }: BodyOf<Calls['createHmacSecret']>,
) {
  const keyId = askedId ?? `rwh_${randomBytes(KEY_ID_BYTES).toString('base64url')}`
  const secret = given ?? randomBytes(SECRET_BYTES).toString('base64url')
  const {
    api,
    params: { name },
  } = call
  return changeCredentials(call, {
    asked: { call: 'hmac-add', keyId: askedId },
    change: (spec) => withHmac(spec, { keyId, secret }),
    stands: ({ credentials }) =>
      credentials?.hmac?.some(
        (each, at) =>
          each.keyId === keyId &&
          reopened(api, name, each.secret, `spec.credentials.hmac.${at}.secret`) === secret,
      ) === true,
    responseMembers: () => ({
      told: { hmac: { keyId } },
      ...(given === null ? { secret: { secret } } : {}),
    }),
  })
}

/** Decrypts a secret of a Consumer by its path. Throws SEAL_KEY_MISSING. */
function reopened(api: ApiContext, name: string, secret: unknown, path: string): string {
  if (!isSealed(secret)) throw new RaftwayError('INTERNAL', 'A stored secret is not sealed.')
  const opened = openSecret(api.sealKeys, { kind: 'Consumer', name, path }, secret.sealed)
  if (opened.ok) return opened.value
  const detail = `A secret of ${name} was sealed with key ${opened.keyId}, which this node does not have.`
  throw new RaftwayError('SEAL_KEY_MISSING', detail, { issues: [{ path, message: detail }] })
}

/**
 * Hashes a password with argon2id, as a PHC string. Runs outside of the event loop, one password at a time: disk writes
 * use the same threads, and hashing must not cost a node its leadership. Rejects with OVERLOADED if too many wait.
 */
async function hashPassword(password: string): Promise<string> {
  if (waiting >= PASSWORDS_WAITING_MAX) {
    const detail = `More than ${PASSWORDS_WAITING_MAX} passwords are waiting to be hashed (PASSWORDS_WAITING_MAX).`
    throw new RaftwayError('OVERLOADED', detail)
  }
  waiting++
  const turn = last.then(() => derive(password))
  // The next password does not depend on this result.
  last = turn.catch(() => {})
  try {
    return await turn
  } finally {
    waiting--
  }
}

function derive(password: string): Promise<string> {
  const { parameters, write } = argon2Call(password, randomBytes(ARGON2_SALT_BYTES))
  return new Promise((resolve, reject) => {
    argon2('argon2id', parameters, (error, hash) => {
      if (error !== null) reject(error)
      else resolve(write(hash))
    })
  })
}

/** A change to the credentials of one Consumer. */
type ConsumerEdit<Told> = {
  /** Identifies a repeated call. Must not contain secrets: see `WriteRequest`. */
  readonly asked: Readonly<Record<string, unknown>> & { readonly call: keyof typeof MESSAGES }
  readonly change: (spec: ConsumerSpec) => ConsumerSpec
  /** Whether the stored credentials were created by this attempt. Omitted if the call creates no secret. */
  readonly stands?: (spec: ConsumerSpec) => boolean
  /** Additional members of the response. `secret` is included only if it was stored. */
  readonly responseMembers: () => {
    readonly told: Told
    readonly secret?: Readonly<Record<string, string>>
  }
}

/**
 * Creates the write for a credential change. A new secret is returned once. If an earlier attempt with the same
 * Idempotency-Key created a different secret, that one is lost. Then the call fails with SECRET_SHOWN_ONCE, instead of
 * returning a secret that was never stored.
 */
function changeCredentials<Told>(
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
): WriteIntent<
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
      change: (current) => editConsumer(api, { name, current }, edit),
    },
    message: MESSAGES[asked.call],
    hiddenPath: 'operations.0',
    buildResponse({ revision }) {
      const { told: reported, secret } = edit.responseMembers()
      const about = { kind: 'Consumer' as const, name, revision, ...reported }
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

/** Returns the changed Consumer, validated and sealed. Throws DEFINITION_NOT_FOUND, INVALID_DEFINITION or SEAL_KEY_MISSING. */
export function editConsumer(
  api: ApiContext,
  { name, current }: { readonly name: string; readonly current: Definition | undefined },
  edit: Pick<ConsumerEdit<unknown>, 'change'>,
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
    mark: createHashRedactor(api.plane.state.access),
  })
  if (sealed.ok) return sealed.definition
  throw sealingFailed(placed(sealed, ''), sealed.isKeyMissing)
}
