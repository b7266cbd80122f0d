import { foldCase } from 'raftway/http'
import type { Reply } from 'raftway/plugin'
import { MODEL_NAME_CHARS_MAX } from 'raftway/counters'
import { ownError } from './error-messages.ts'
import {
  endOfString,
  findModels,
  mayNameModels,
  OTHER_MODELS_MAX,
  type NamedModel,
} from './other-models.ts'
import type { Endpoint } from './endpoints.ts'
import type { Provider } from './providers.ts'
import { JsonMembers, memberOf, parseJson, type Member } from './json-members.ts'
import { readTier, type Usage } from './usage.ts'

/** The parsed body of a call. */
export type CallBody = {
  readonly bytes: Buffer
  /** The name of the model, or else the id of the stored prompt that names it. */
  readonly model: string
  readonly isStoredPrompt: boolean
  /** The service tier and the speed that it asks for. */
  readonly tiers: Pick<Usage, 'serviceTier' | 'speed'>
  /** The models that it names elsewhere, such as fallbacks and the models of tools. */
  readonly otherModels: readonly string[]
  /** Returns the types of its tools, including those that items of the conversation declare. */
  readonly listToolTypes: () => readonly string[]
  /** It has `web_search_options` of Chat Completions, whose usage does not report the search. */
  readonly searchesWeb: boolean
  readonly isStreamed: boolean
  /** It has `n` above 1, or a list of prompts. */
  readonly hasSeveralChoices: boolean
  /** How many outputs it asks for, at least 1. */
  readonly choices: number
  /** The most tokens of each output. Null: it sets no valid maximum. */
  readonly outputTokensMax: number | null
  /** If the gateway asks for the usage of the stream, the client does not expect it. */
  readonly hidesUsage: boolean
  /** The body for a provider, with its names for the models, and with `stream_options` if it accepts them. All other bytes stay. */
  readonly forProvider: (
    model: string,
    provider: Pick<Provider, 'acceptsStreamOptions'>,
    rename: (other: string) => string,
  ) => Buffer
}

/** Replaces bytes of a body. */
type Edit = Pick<Member, 'from' | 'to'> & { readonly text: string }

/** Members that decide what is counted. */
const DECIDING = new Set(['model', 'stream', 'stream_options', 'background', 'n', 'prompt'])

/** The members that limit the output. A provider ignores those of other formats. */
const OUTPUT_LIMITS: Partial<Record<Endpoint['type'], readonly string[]>> = {
  chat: ['max_tokens', 'max_completion_tokens'],
  messages: ['max_tokens'],
  responses: ['max_output_tokens'],
}
/** Outputs of one call for which tokens are reserved. It is the highest `n` of OpenAI. */
const CHOICES_MAX = 128

/** Members whose entries are tools, or may have `tools`, as `additional_tools` and namespaces do. */
const TOOL_HOLDERS: ReadonlySet<unknown> = new Set(['tools', 'input', 'messages'])
const TOOL_DEPTH_MAX = 8

const NO_OBJECT = ownError('BAD_REQUEST.model-body')
const NO_MODEL = ownError('BAD_REQUEST.model-name')
const OTHER_METHOD = ownError('BAD_REQUEST.model-method')
const BACKGROUND = ownError('BAD_REQUEST.model-background')

/**
 * Reads the body of a call. `deployment` is the model in the path, which overrides the body's. Returns a refusal if a provider could
 * interpret the body differently, or if its tokens cannot be counted.
 */
export function readBody(
  bytes: Buffer,
  { type }: Endpoint,
  deployment: string | null,
): CallBody | Reply {
  const scanned = new JsonMembers((name) => DECIDING.has(foldCase(name)) || mayNameModels(name))
  scanned.write(bytes)
  if (scanned.endsAt < 0) return NO_OBJECT
  const members = new Map<string, Member>()
  for (const member of scanned.found) {
    const name = foldCase(member.name)
    if (name === '_method') return OTHER_METHOD
    if (!DECIDING.has(name)) continue
    if (name !== member.name || members.has(name) || !hasItsType(member))
      return ownError('BAD_REQUEST.model-member', { name })
    members.set(name, member)
  }
  const named = members.get('model')
  const [n, prompt] = [members.get('n'), members.get('prompt')]
  const isStoredPrompt = type === 'responses' && (deployment ?? named?.value ?? null) === null
  const model = isStoredPrompt ? storedPromptId(bytes, prompt) : (deployment ?? named?.value)
  if (typeof model !== 'string') return NO_MODEL
  if (model === '' || model.length > MODEL_NAME_CHARS_MAX) return NO_MODEL
  if (members.get('background')?.value === true) return BACKGROUND
  const others = otherModelsIn(bytes, scanned.found)
  if ('status' in others) return others
  const mayStream = type !== 'embeddings' && type !== 'free'
  const isStreamed = mayStream && members.get('stream')?.value === true
  const options = members.get('stream_options')
  const needsQuery = isStreamed && type === 'chat'
  const tierIn = (name: string): string | null =>
    readTier(scanned.found.findLast((member) => member.name === name)?.value)
  const isList =
    prompt !== undefined &&
    bytes.toString('latin1', prompt.from, prompt.to).trimStart().startsWith('[')
  return {
    bytes,
    model,
    isStoredPrompt,
    tiers: { serviceTier: tierIn('service_tier'), speed: tierIn('speed') },
    otherModels: others.map(({ name }) => name),
    listToolTypes: () => listToolTypes(bytes),
    searchesWeb: scanned.found.some(
      ({ name, value }) => foldCase(name) === 'web_search_options' && value !== null,
    ),
    isStreamed,
    hasSeveralChoices: isList || (n !== undefined && n.value !== 1 && n.value !== null),
    choices: type === 'chat' ? countChoices(bytes, scanned.found, isList ? prompt : undefined) : 1,
    outputTokensMax: findOutputLimit(scanned.found, OUTPUT_LIMITS[type] ?? []),
    hidesUsage: needsQuery && memberOf(options?.value, 'include_usage') !== true,
    forProvider: (other, { acceptsStreamOptions }, rename) =>
      edited(bytes, [
        ...others.map((each) => ({ ...each, text: JSON.stringify(rename(each.name)) })),
        ...(needsQuery && acceptsStreamOptions ? [requestUsage(options, scanned.endsAt)] : []),
        ...(other === (isStoredPrompt ? model : named?.value)
          ? []
          : [setMember('model', other, named, scanned.endsAt)]),
      ]),
  }
}

/** Providers resolve duplicates and other spellings differently, so the highest value counts. */
function findOutputLimit(members: readonly Member[], names: readonly string[]): number | null {
  const limits = members.filter(({ name }) => names.includes(foldCase(name)))
  const values = limits.map(({ value }) => (typeof value === 'number' && value >= 1 ? value : NaN))
  const highest = Math.ceil(Math.max(...values))
  return limits.some(({ name }) => names.includes(name)) && highest >= 1 ? highest : null
}

/** A list of prompts is counted by the commas between its strings or lists, without parsing it. */
function countChoices(
  bytes: Buffer,
  members: readonly Member[],
  prompts: Member | undefined,
): number {
  const each = members
    .filter(({ name }) => ['n', 'best_of'].includes(foldCase(name)))
    .map(({ value }) => Math.ceil(Number(typeof value === 'object' ? 1 : value)) || 1)
  const text = prompts === undefined ? '' : bytes.toString('latin1', prompts.from, prompts.to)
  const count =
    1 +
    text
      .matchAll(/["\]]\s*,\s*["[]/g)
      .take(CHOICES_MAX)
      .toArray().length
  return Math.min(Math.max(1, ...each) * count, CHOICES_MAX)
}

/** Undefined: the member has no id, or a provider could read another one. */
function storedPromptId(bytes: Buffer, prompt: Member | undefined): unknown {
  if (prompt === undefined) return undefined
  const members = new JsonMembers((name) => foldCase(name) === 'id')
  members.write(bytes.subarray(prompt.from, prompt.to))
  const [id, ...others] = members.found
  return id?.name === 'id' && others.length === 0 ? id.value : undefined
}

function otherModelsIn(bytes: Buffer, members: readonly Member[]): readonly NamedModel[] | Reply {
  const all: NamedModel[] = []
  for (const member of members) {
    if (DECIDING.has(member.name)) continue
    const found = findModels(bytes, member)
    if (found === null || all.push(...found) > OTHER_MODELS_MAX)
      return ownError('BAD_REQUEST.model-others', {
        name: member.name.slice(0, MODEL_NAME_CHARS_MAX),
      })
  }
  return all
}

/** Reads the bytes, so it also finds duplicate members, and builds nothing of a long conversation. */
function listToolTypes(bytes: Buffer): readonly string[] {
  const text = bytes.toString('latin1')
  const types = new Set<string>()
  /** The current member of each open object. Lists do not matter. */
  const names: string[] = []
  let [depth, from, to] = [0, 0, 0]
  const lastString = (): string => String(parseJson(bytes.toString('utf8', from, to + 1)))
  let isType = false
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    if (character === '{') depth += 1
    else if (character === '}') depth -= 1
    else if (character === '"') {
      from = at
      at = to = endOfString(text, at)
      if (isType) types.add(lastString())
      isType = false
    } else if (character === ':' && to > from && depth > 0 && depth <= TOOL_DEPTH_MAX) {
      names[depth - 1] = foldCase(lastString())
      // Malformed JSON must not make it parse a string twice.
      from = to
      isType =
        names[depth - 1] === 'type' &&
        names[depth - 2] === 'tools' &&
        names.slice(1, depth - 1).every((name) => name === 'tools') &&
        TOOL_HOLDERS.has(names[0])
    }
  }
  return [...types]
}

/** Python servers treat `"stream": 1` as true. */
function hasItsType({ name, value }: Member): boolean {
  if (name === 'model' || name === 'n' || name === 'prompt' || value === null) return true
  if (name === 'stream_options') return typeof value === 'object' && !Array.isArray(value)
  return typeof value === 'boolean'
}

/** A stream of Chat Completions has no usage unless the request asks for it. */
function requestUsage(options: Member | undefined, endsAt: number): Edit {
  const others = Object.entries(options?.value ?? {}).filter(
    ([name]) => foldCase(name) !== 'include_usage',
  )
  const value = { ...Object.fromEntries(others), include_usage: true }
  return setMember('stream_options', value, options, endsAt)
}

/** Replaces the value of a member, or adds the member before the closing brace at `endsAt`. */
function setMember(name: string, value: unknown, member: Member | undefined, endsAt: number): Edit {
  const text = JSON.stringify(value)
  if (member !== undefined) return { ...member, text }
  return { from: endsAt, to: endsAt, text: `,"${name}":${text}` }
}

function edited(bytes: Buffer, edits: readonly Edit[]): Buffer {
  if (edits.length === 0) return bytes
  const pieces: Buffer[] = []
  let at = 0
  for (const { from, to, text } of edits.toSorted((a, b) => a.from - b.from)) {
    pieces.push(bytes.subarray(at, from), Buffer.from(text))
    at = to
  }
  return Buffer.concat([...pieces, bytes.subarray(at)])
}
