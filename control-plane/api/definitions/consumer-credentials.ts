import { randomBytes } from 'node:crypto'
import { hashApiKey } from '../../../shared/definitions/consumers/api-key.ts'
import { momentSchema, nameSchema } from '../../../shared/definitions/common.ts'
import { openSecret } from '../../../shared/definitions/secrets/seal.ts'
import { isSealed } from '../../../shared/definitions/secrets/secret-values.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import { KEY_OVERLAP_SECONDS_DEFAULT, KEY_SECONDS_MAX, PASSWORD_CHARS_MIN } from '../../limits.ts'
import {
  NAME_CHARS_MAX,
  PASSWORD_CHARS_MAX,
  SECRET_CHARS_MAX,
  USERNAME_CHARS_MAX,
} from '../../../shared/limits.ts'
import {
  momentText,
  withKey,
  withoutKey,
  withRotatedKey,
  type ConsumerKey,
  type NewKey,
  withHmac,
  withoutHmac,
  withoutPassword,
  withPassword,
} from '../../access/consumer-credentials.ts'
import { sendResponse } from '../response.ts'
import { pathName, type Call } from '../calls.ts'
import type { WritePlan } from './carry-out-write.ts'
import { planEdit } from './consumer-edit.ts'
import type { ApiContext } from '../context.ts'
import { Envelope } from './envelope.ts'
import type { ApiRequest, ApiResponse } from '../exchange.ts'
import { hashPassword } from './password-hash.ts'
import { Query } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from './reads.ts'
import { findShown, redactorFor } from './shown.ts'
import { writing } from './writes.ts'

const KEY_BYTES = 32
/** Number of characters that are stored to recognise a key. The rest still has 220 random bits. */
const PREFIX_CHARS = 8
const WRITE = { right: 'write', kind: 'Consumer' } as const
const PASSWORD_BYTES = 18
const SECRET_BYTES = 32
const KEY_ID_BYTES = 9

/** Calls for the credentials of a Consumer: API keys, passwords and HMAC secrets. A new secret is shown only once. */
export const CREDENTIAL_CALLS: readonly Call[] = [
  {
    path: '/v1/consumers/{name}/keys',
    methods: {
      get: { need: { right: 'read', kind: 'Consumer' }, handle: listKeys },
      post: { need: WRITE, handle: writing(planKey) },
    },
  },
  {
    path: '/v1/consumers/{name}/keys/{key}',
    methods: { delete: { need: WRITE, handle: writing(planKeyRemoval) } },
  },
  {
    path: '/v1/consumers/{name}/keys/{key}/rotate',
    methods: { post: { need: WRITE, handle: writing(planKeyRotation) } },
  },
  {
    path: '/v1/consumers/{name}/passwords',
    methods: { post: { need: WRITE, handle: writing(planPassword) } },
  },
  {
    path: '/v1/consumers/{name}/passwords/{username}',
    methods: { delete: { need: WRITE, handle: writing(planPasswordRemoval) } },
  },
  {
    path: '/v1/consumers/{name}/hmac',
    methods: { post: { need: WRITE, handle: writing(planSecret) } },
  },
  {
    path: '/v1/consumers/{name}/hmac/{keyId}',
    methods: { delete: { need: WRITE, handle: writing(planSecretRemoval) } },
  },
]

async function listKeys(
  api: ApiContext,
  request: ApiRequest,
  response: ApiResponse,
): Promise<void> {
  const name = pathName(request)
  const query = new Query(request.url, [CONSISTENCY])
  await finishRead(api, query)
  const { revision } = api.plane.state
  const consumer = findShown(api, request, { kind: 'Consumer', name })
  const items = redactorFor(api, request)(consumer).spec.credentials?.keys ?? []
  sendResponse(response, { status: 200, revision, body: { items } })
}

function planKey(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  const envelope = new Envelope(body, ['name', 'expiresAt', 'ttlSeconds'])
  const nowMs = api.clock.now()
  const made = makeKey(envelope, nowMs)
  envelope.finish('INVALID_REQUEST')
  let key: ConsumerKey | null = null
  return planEdit(api, request, {
    asked: { call: 'key-create', ...made.asked },
    change(spec) {
      const added = withKey(spec, made.key, nowMs)
      key = added.key
      return added.spec
    },
    stands: ({ credentials }) => holds(credentials?.keys, made.key.hash),
    tell: () => ({ told: { key }, secret: { secret: made.secret } }),
  })
}

function planKeyRotation(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  const members = ['name', 'expiresAt', 'ttlSeconds', 'overlapSeconds']
  const envelope = new Envelope(body, members)
  const nowMs = api.clock.now()
  const made = makeKey(envelope, nowMs)
  const overlapSeconds =
    envelope.integer('overlapSeconds', { min: 0, max: KEY_SECONDS_MAX }) ??
    KEY_OVERLAP_SECONDS_DEFAULT
  envelope.finish('INVALID_REQUEST')
  const name = pathName(request, 'key')
  const untilMs = nowMs + overlapSeconds * 1_000
  let told: Readonly<Record<string, unknown>> = {}
  return planEdit(api, request, {
    asked: { call: 'key-rotate', key: name, overlapSeconds, ...made.asked },
    change(spec) {
      const { key, previous, ...rotated } = withRotatedKey(spec, {
        name,
        key: made.key,
        untilMs,
        nowMs,
      })
      told = { key, previous }
      return rotated.spec
    },
    stands: ({ credentials }) => holds(credentials?.keys, made.key.hash),
    tell: () => ({ told, secret: { secret: made.secret } }),
  })
}

function planKeyRemoval(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  new Envelope(body, []).finish('INVALID_REQUEST')
  const key = pathName(request, 'key')
  return planEdit(api, request, {
    asked: { call: 'key-revoke', key },
    change: (spec) => withoutKey(spec, key),
    tell: () => ({ told: { key: { name: key } } }),
  })
}

type MadeKey = {
  readonly key: NewKey
  readonly secret: string
  readonly asked: Readonly<Record<string, unknown>>
}

/** Creates a random 256-bit key with the name and expiry from the body. Adds issues to the envelope. */
function makeKey(envelope: Envelope, nowMs: number): MadeKey {
  const name = envelope.text('name', NAME_CHARS_MAX)
  if (name !== null && !nameSchema.safeParse(name).success)
    envelope.issue('name', 'must be a name: a-z, 0-9, "." and "-"')
  const expiresAt = envelope.text('expiresAt', 64)
  const ttlSeconds = envelope.integer('ttlSeconds', { min: 1, max: KEY_SECONDS_MAX })
  if (expiresAt !== null && ttlSeconds !== null)
    envelope.issue('ttlSeconds', 'cannot be combined with expiresAt')
  if (expiresAt !== null) checkEnd(envelope, expiresAt, nowMs)
  const end = ttlSeconds === null ? expiresAt : momentText(nowMs + ttlSeconds * 1_000)
  const secret = `rwk_${randomBytes(KEY_BYTES).toString('base64url')}`
  return {
    secret,
    asked: { name, expiresAt, ttlSeconds },
    key: {
      name,
      hash: hashApiKey(secret),
      prefix: secret.slice(0, PREFIX_CHARS),
      lastFour: secret.slice(-4),
      createdAt: momentText(nowMs),
      ...(end === null ? {} : { expiresAt: end }),
    },
  }
}

function checkEnd(envelope: Envelope, expiresAt: string, nowMs: number): void {
  const parsed = momentSchema.safeParse(expiresAt)
  if (!parsed.success)
    envelope.issue('expiresAt', parsed.error.issues[0]?.message ?? 'must be a time in UTC')
  else if (Date.parse(expiresAt) <= nowMs) envelope.issue('expiresAt', 'must lie in the future')
}

function holds(list: readonly ConsumerKey[] | undefined, hash: ConsumerKey['hash']): boolean {
  return list?.some((each) => each.hash === hash) === true
}

async function planPassword(
  api: ApiContext,
  body: unknown,
  request: ApiRequest,
): Promise<WritePlan> {
  const envelope = new Envelope(body, ['username', 'password'])
  const username = envelope.requiredText('username', USERNAME_CHARS_MAX)
  const given = envelope.text('password', PASSWORD_CHARS_MAX)
  if (given !== null && given.length < PASSWORD_CHARS_MIN)
    envelope.issue('password', `must have at least ${PASSWORD_CHARS_MIN} characters`)
  envelope.finish('INVALID_REQUEST')
  const password = given ?? randomBytes(PASSWORD_BYTES).toString('base64url')
  const hash = await hashPassword(password)
  return planEdit(api, request, {
    asked: { call: 'password-set', username },
    change: (spec) => withPassword(spec, { username, hash }),
    stands: ({ credentials }) => credentials?.basic?.some((each) => each.hash === hash) === true,
    tell: () => ({
      told: { basic: { username } },
      ...(given === null ? { secret: { password } } : {}),
    }),
  })
}

function planPasswordRemoval(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  new Envelope(body, []).finish('INVALID_REQUEST')
  const username = pathName(request, 'username')
  return planEdit(api, request, {
    asked: { call: 'password-remove', username },
    change: (spec) => withoutPassword(spec, username),
    tell: () => ({ told: { basic: { username } } }),
  })
}

function planSecret(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  const envelope = new Envelope(body, ['keyId', 'secret'])
  const askedId = envelope.text('keyId', USERNAME_CHARS_MAX)
  const given = envelope.text('secret', SECRET_CHARS_MAX)
  envelope.finish('INVALID_REQUEST')
  const keyId = askedId ?? `rwh_${randomBytes(KEY_ID_BYTES).toString('base64url')}`
  const secret = given ?? randomBytes(SECRET_BYTES).toString('base64url')
  const name = pathName(request)
  return planEdit(api, request, {
    asked: { call: 'hmac-add', keyId: askedId },
    change: (spec) => withHmac(spec, { keyId, secret }),
    stands: ({ credentials }) =>
      credentials?.hmac?.some(
        (each, at) =>
          each.keyId === keyId &&
          reopened(api, name, each.secret, `spec.credentials.hmac.${at}.secret`) === secret,
      ) === true,
    tell: () => ({ told: { hmac: { keyId } }, ...(given === null ? { secret: { secret } } : {}) }),
  })
}

function planSecretRemoval(api: ApiContext, body: unknown, request: ApiRequest): WritePlan {
  new Envelope(body, []).finish('INVALID_REQUEST')
  const keyId = pathName(request, 'keyId')
  const name = pathName(request)
  return planEdit(api, request, {
    asked: { call: 'hmac-remove', keyId },
    change: (spec) =>
      withoutHmac(spec, keyId, (each, path) => ({
        ...each,
        secret: reopened(api, name, each.secret, path),
      })),
    tell: () => ({ told: { hmac: { keyId } } }),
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
