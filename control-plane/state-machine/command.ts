import { assert } from '#shared/base/assert.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { UnreadInput } from '../base/stored-definition.ts'
import { inputText } from '#shared/definitions/text.ts'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { LEAST_LEVEL, OWN_RELEASE } from '#shared/base/features.ts'
import { runToEnd } from '#shared/base/steps.ts'
import type { Command, LoggedOperation } from '../ports.ts'
import { levelOfCommand } from './feature-level.ts'
import { detachBytes } from '#shared/base/detach.ts'
import { ENTRY_BYTES_MAX } from '../base/framing.ts'

/** First byte of every command. Each later format gets the next number. */
const FORMAT_VERSION = 1
/** The same byte as text. Below 128, a character is one byte in UTF-8. */
const FORMAT_PREFIX = String.fromCharCode(FORMAT_VERSION)

/**
 * Fixed parts of a write's JSON: its start, what precedes its operations, and what surrounds the definition of a put.
 */
const WRITE = '{"type":"write",'
const OPERATIONS = ',"operations":['
const PUT = '{"op":"put","definition":'
const GUARD = ',"ifRevision":'

const TYPES: readonly string[] = [
  'write',
  'member',
  'access',
  'usage',
  'fleet',
] satisfies Command['type'][]

/** Text that is encoded in one step. */
const PIECE_CHARS = 64 * 1024

const decoder = new TextDecoder('utf-8', { fatal: true })

/** Encodes a command for the log: one byte with the format version, then JSON. Throws BODY_TOO_LARGE. */
export function encodeCommand(command: Command): Uint8Array {
  return runToEnd(encodeInSteps(command))
}

/**
 * Like `encodeCommand`, but yields after each operation. A write also contains the length of each operation, so that a
 * node can apply it without parsing the definitions.
 */
export function* encodeInSteps(command: Command): Generator<undefined, Uint8Array> {
  if (command.type !== 'write')
    return withinBound(Buffer.from(FORMAT_PREFIX + JSON.stringify(command)))
  const { operations, ...about } = command
  const lengths: number[] = []
  const pieces: Buffer[] = []
  let text = ''
  for (const operation of operations) {
    if (text.length >= PIECE_CHARS) {
      pieces.push(Buffer.from(text))
      text = ''
    }
    const next = operationText(operation)
    text += lengths.length === 0 ? next : `,${next}`
    lengths.push(next.length)
    yield
  }
  const members = JSON.stringify({ ...about, level: levelOfCommand(command), lengths })
  const head = `${FORMAT_PREFIX}${members.slice(0, -1)}${OPERATIONS}`
  if (pieces.length === 0) return withinBound(Buffer.from(`${head}${text}]}`))
  return withinBound(Buffer.concat([Buffer.from(head), ...pieces, Buffer.from(`${text}]}`)]))
}

function withinBound(data: Uint8Array): Uint8Array {
  // The log would otherwise detach a copy, which the leader does not recognize as its own proposal.
  if (data.length <= ENTRY_BYTES_MAX) return detachBytes(data)
  const detail = `the write is ${data.length} bytes; the limit is ${ENTRY_BYTES_MAX} (ENTRY_BYTES_MAX). Divide it: roll back to a later revision first, or revert fewer revisions at once`
  throw new RaftwayError('BODY_TOO_LARGE', detail)
}

/** The JSON of an operation, identical to that of `JSON.stringify`. */
export function operationText(operation: LoggedOperation & { readonly ifChanged?: true }): string {
  if (operation.op === 'delete') return JSON.stringify(operation)
  const { definition, ifRevision, ifChanged } = operation
  const text = definition instanceof UnreadInput ? definition.text : inputText(definition)
  const requested = ifChanged === undefined ? '' : `,"ifChanged":${ifChanged}`
  return `${PUT}${text}${GUARD}${ifRevision}${requested}}`
}

/**
 * Decodes a command. Throws STORAGE_CORRUPT for damaged data, and VERSION_TOO_OLD for a format or type of a later
 * version. An unreadable command must stop the node: skipping it would make replicas differ.
 */
export function decodeCommand(data: Uint8Array): Command {
  return runToEnd(decodeInSteps(data))
}

/** Like `decodeCommand`, but yields after each operation. */
export function* decodeInSteps(data: Uint8Array): Generator<undefined, Command> {
  const version = data[0]
  if (version === undefined) throw new RaftwayError('STORAGE_CORRUPT', 'a command has no bytes')
  if (version > FORMAT_VERSION) {
    const detail = `a command has format ${version}, this version of raftway reads ${FORMAT_VERSION}: upgrade this node`
    throw new RaftwayError('VERSION_TOO_OLD', detail)
  }
  const command = version === FORMAT_VERSION ? yield* parse(data.subarray(1)) : null
  const later = findUnsupportedPart(command)
  if (later !== null) {
    const detail = `a command has the ${later}, which this version of raftway does not know: upgrade this node${later.startsWith('kind') ? ', or start it with the extension of that kind in --plugins' : ''}`
    throw new RaftwayError('VERSION_TOO_OLD', detail)
  }
  if (isCommand(command)) return command
  throw new RaftwayError('STORAGE_CORRUPT', 'the entry is not a command')
}

/**
 * The part of a command that only a later version supports: its type or level, or the kind of a definition in it. Null if everything
 * is supported.
 */
function findUnsupportedPart(command: unknown): string | null {
  if (command === null || typeof command !== 'object' || !('type' in command)) return null
  const { type } = command
  if (typeof type === 'string' && !TYPES.includes(type)) return `type ${type}`
  if (!isCommand(command) || command.type !== 'write') return null
  for (const operation of command.operations) {
    const { kind } = operation.op === 'put' ? operation.definition : operation
    if (!Object.hasOwn(kindSpecs(), kind)) return `kind ${kind as string}`
  }
  // Definitions are not parsed here, so the level shows whether they need a later version. The state on disk contains
  // the level too, but a killed node may not have written it.
  const { level = LEAST_LEVEL } = command
  return level > OWN_RELEASE.featureLevel ? `feature level ${level}` : null
}

function* parse(json: Uint8Array): Generator<undefined, unknown> {
  try {
    const text = decoder.decode(json)
    return text.startsWith(WRITE) ? yield* parseWrite(text) : JSON.parse(text)
  } catch (error) {
    const detail = `a command cannot be read: ${describeError(error)}`
    throw new RaftwayError('STORAGE_CORRUPT', detail, { cause: error })
  }
}

/**
 * Parses a write without its definitions. User text cannot imitate the fixed parts, because quotes inside strings are
 * escaped.
 */
function* parseWrite(text: string): Generator<undefined, unknown> {
  const headEnd = text.indexOf(OPERATIONS)
  const { lengths, ...about } = JSON.parse(`${text.slice(0, headEnd)}}`) as {
    readonly lengths: readonly number[]
  }
  let at = headEnd + OPERATIONS.length
  const operations: unknown[] = []
  for (const length of lengths) {
    yield
    operations.push(parseOperation(text.slice(at, at + length)))
    at += length + 1
  }
  assert(
    text.length === Math.max(at, headEnd + OPERATIONS.length + 1) + 1,
    'operations are as long as they should be',
  )
  return { ...about, operations }
}

const KIND_AND_NAME = /^\{"kind":"(\w+)","name":("[^"\\]*"),/

function parseOperation(text: string): unknown {
  const guardAt = text.lastIndexOf(GUARD)
  const definition = text.slice(PUT.length, guardAt)
  const [, kind, quoted] = KIND_AND_NAME.exec(definition) ?? []
  if (!text.startsWith(PUT) || kind === undefined || quoted === undefined) return JSON.parse(text)
  // Copies the name. V8 keeps the whole source string of a substring in memory, which is an entire log entry here.
  const name = JSON.parse(quoted) as string
  const ifRevision: unknown = JSON.parse(text.slice(guardAt + GUARD.length, -1))
  return { op: 'put', definition: new UnreadInput(kind as Kind, name, definition), ifRevision }
}

/** Checks only the envelope. The content was validated before it was proposed, and the log is checksummed. */
function isCommand(value: unknown): value is Command {
  if (value === null || typeof value !== 'object') return false
  const { type, operations, address, access, reports, memory } = value as Readonly<
    Record<string, unknown>
  >
  if (type === 'write') return Array.isArray(operations)
  if (type === 'usage') return Array.isArray(reports)
  if (type === 'fleet') return typeof memory === 'object'
  if (type === 'access') return access !== null && typeof access === 'object'
  return type === 'member' && address !== null && typeof address === 'object'
}
