import { z } from 'zod'
import { ERROR_CODES, RaftwayError, type ErrorCode } from '#shared/base/errors.ts'
import { releaseSchema } from '#shared/schemas/release.ts'
import { FRAME_BYTES_MAX, encodeFrame } from '../base/framing.ts'
import { SEAL_KEYS_MAX } from '#shared/base/bounds.ts'
import type { PeerIdentity, PeerNote } from '../ports.ts'
import { malformed } from './bytes.ts'

/** The range of protocol versions that a program speaks. */
export type Protocols = { readonly min: number; readonly max: number }

/** Two nodes use the newest version that both speak. They refuse each other if there is none. */
export const PROTOCOLS: Protocols = { min: 1, max: 1 }

/**
 * Frame types between nodes. The dialler sends `hello`, the other side responds with `welcome` or `refuse`. After that:
 *
 *   purpose    dialler                     other side
 *   messages   message, note               -
 *   calls      call                        answer, error
 *   snapshot   message, chunk…, end        done or error
 *   enrol      call                        answer, error      the only one without a certificate
 *   any        ping                        ping
 */
export const FRAME = {
  hello: 1,
  welcome: 2,
  refuse: 3,
  ping: 4,
  message: 5,
  note: 6,
  call: 7,
  answer: 8,
  error: 9,
  chunk: 10,
  end: 11,
  done: 12,
} as const

const identitySchema = z.object({
  clusterId: z.string().min(1).max(64).nullable(),
  id: z.int().min(1),
  name: z.string().min(1).max(253),
  api: z.string().max(2_048),
  peer: z.string().max(300),
  release: releaseSchema.optional(),
  auth: z.enum(['on', 'off']).optional(),
  sealKeyIds: z
    .array(z.string().regex(/^[0-9a-f]{16}$/))
    .max(SEAL_KEYS_MAX)
    .optional(),
})

const helloSchema = identitySchema.extend({
  /** The newest version that the dialler speaks. */
  protocol: z.int(),
  /** The oldest version that the dialler speaks. If absent, it speaks only one. */
  protocolMin: z.int().optional(),
  purpose: z.enum(['messages', 'calls', 'snapshot', 'enrol']),
})

/** The purpose of a connection. Each purpose has its own connection, so that none blocks another. */
export type Purpose = z.infer<typeof helloSchema>['purpose']

export type Hello = z.infer<typeof helloSchema>

const noteSchema = z.object({ type: z.string().min(1).max(64), body: z.unknown() })
const callSchema = noteSchema.extend({ id: z.int().min(0) })
const responseSchema = z.object({
  id: z.int().min(0),
  clusterId: z.string().nullable(),
  body: z.unknown(),
})

const errorSchema = z.object({
  /** Id of the failed call; null on connections for other purposes. */
  id: z.int().min(0).nullable(),
  code: z.string(),
  detail: z.string(),
  issues: z.array(z.object({ path: z.string(), message: z.string() })),
  extra: z.record(z.string(), z.unknown()),
})

export type WireError = z.infer<typeof errorSchema>

export const PING = encodeFrame(FRAME.ping, new Uint8Array(0))

/** Encodes a frame with JSON. Throws BODY_TOO_LARGE if it does not fit. */
export function encodeJson(type: number, value: unknown): Buffer {
  const text = Buffer.from(JSON.stringify(value))
  if (text.length < FRAME_BYTES_MAX) return encodeFrame(type, text)
  throw new RaftwayError('BODY_TOO_LARGE', `${text.length} bytes do not fit into one frame`)
}

/** The dialler's first frame. */
export function encodeHello(
  self: PeerIdentity,
  purpose: Purpose,
  { min, max }: Protocols = PROTOCOLS,
): Buffer {
  const greeting = { ...toIdentity(self), protocol: max, protocolMin: min, purpose }
  return encodeJson(FRAME.hello, greeting)
}

export function encodeWelcome(self: PeerIdentity): Buffer {
  return encodeJson(FRAME.welcome, toIdentity(self))
}

/** Encodes an error for the peer. Hides the text of errors that are not a RaftwayError. */
export function encodeError(type: number, id: number | null, error: unknown): Buffer {
  const known =
    error instanceof RaftwayError
      ? error
      : new RaftwayError('INTERNAL', 'the peer failed; see its log')
  const { code, message: detail, issues, extra } = known
  return encodeJson(type, { id, code, detail, issues, extra })
}

/** Decodes the peer's error. An unknown code becomes INTERNAL. */
export function toRaftwayError(error: WireError): RaftwayError {
  const code: ErrorCode = Object.hasOwn(ERROR_CODES, error.code)
    ? (error.code as ErrorCode)
    : 'INTERNAL'
  return new RaftwayError(code, error.detail, { issues: error.issues, extra: error.extra })
}

/** The decoders throw FRAME_CORRUPT on invalid input. */
export function decodeHello(payload: Uint8Array): Hello {
  return decodeJson(helloSchema, payload)
}

export function decodeWelcome(payload: Uint8Array): PeerIdentity {
  return decodeJson(identitySchema, payload)
}

export function decodeError(payload: Uint8Array): WireError {
  return decodeJson(errorSchema, payload)
}

export function decodeNote(payload: Uint8Array): PeerNote {
  return decodeJson(noteSchema, payload)
}

export function decodeCall(payload: Uint8Array): PeerNote & { readonly id: number } {
  return decodeJson(callSchema, payload)
}

export function decodeResponse(payload: Uint8Array): z.infer<typeof responseSchema> {
  return decodeJson(responseSchema, payload)
}

function decodeJson<T>(schema: z.ZodType<T>, payload: Uint8Array): T {
  try {
    const bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.byteLength)
    return schema.parse(JSON.parse(bytes.toString()))
  } catch (cause) {
    throw malformed('its JSON has an unexpected form', cause)
  }
}

/** Selects the fields that are sent. */
function toIdentity(self: PeerIdentity): PeerIdentity {
  const { clusterId, id, name, api, peer, release, auth, sealKeyIds } = self
  return {
    clusterId,
    id,
    name,
    api,
    peer,
    ...(release && { release }),
    ...(auth && { auth }),
    ...(clusterId === null && sealKeyIds && { sealKeyIds }),
  }
}
