// Ids, signatures and encrypted content are valid only at the account that issued them. Responses get a tag at the end of each such
// value, and calls bring it back. So every gateway knows the account without a shared table. The tag is not signed: it selects only
// among the providers of the requested model, and it must outlive any key.
import { hash } from 'node:crypto'
import type { StreamedBody } from 'raftway/plugin'
import type { Endpoint } from './endpoints.ts'
import { JsonStrings } from './json-strings.ts'

/** The provider state in a call. */
export type CallState = {
  /** The tags of the accounts that issued it. Reading stops at two. */
  readonly tags: ReadonlySet<string>
  /** Some state has no tag, such as an uploaded file. */
  readonly hasUntagged: boolean
  /** The call without tags. */
  readonly body: Buffer
}

/** Tagged ids and signatures in one call to a model. Further ones keep their tag, so the provider rejects them. @limit Other plugins */
const MODEL_TAGS_MAX = 100_000
const UNDERSCORE = 0x5f
const TAG_CHARS = 11
const TAG = /^_rw[0-9a-f]{8}$/

/** The application's own data, in which `id` or `signature` may mean anything. */
const OWN_DATA =
  /\.(?:metadata|parameters|\w*schema|variables|arguments|logprobs|input_examples|headers|(?:content|content_block)\.input)$/

/** State that is only ever sent back in calls. */
const OF_CALLS = matchAny(
  /\.(?:input|output|item|response|container|audio)\.id/,
  /\.(?:item|previous_response|comparison_response|previous_message|approval_request|continuation)_id/,
  /\.(?:encrypted_\w+|signature|thought_signatures?|fingerprint)/,
  /\.(?:fallback_credit_token(?:\.token)?|resumption\.token)/,
  // Redacted thinking, also as proxies put it into Chat Completions.
  /(?:^|^\.messages?)\.content\.data|\.(?:content_block|reasoning_details|thinking_blocks)\.data/,
)

/** State that clients also create or fetch through other endpoints, which do not know tags. */
const RESOURCES = matchAny(
  /\.(?:file|vector_store|container|skill|video)_ids?/,
  /\.(?:container|conversation|conversation\.id|prompt\.id)/,
)

/** A call can refer to a response or a message, but not to a chat completion. */
const OWN_ID = /^(?:\.message)?\.id$/
/** Frameworks copy the id of an item into other members, such as `call_id`. */
const ANY_ID = /[._]id$/

/** The role or type of an item that the client wrote. It has its own content, so any provider accepts its id, which Codex makes up. */
const CLIENTS_ITEM = /^(?:user|developer|system|additional_tools|\w+_output)$/

const isSkipped = (path: string): boolean => OWN_DATA.test(path)

/** Returns the tag of an account. It has only characters that ids already contain. */
export function accountTag(account: string): string {
  return `_rw${hash('sha256', account).slice(0, 8)}`
}

/** Finds the provider state in the body of a call, and removes its tags. */
export function readState(bytes: Buffer): CallState {
  const tags = new Set<string>()
  const pieces: Buffer[] = []
  let hasUntagged = false
  /** The current item of `input`. */
  let item = { parent: {} as unknown, hasUntaggedId: false, isClients: false }
  const isItemState = (): boolean => item.hasUntaggedId && !item.isClients
  let copied = 0
  const isStateAt = memoized((path) => OF_CALLS.test(path) || RESOURCES.test(path))
  const isIdAt = memoized((path) => ANY_ID.test(path))
  new JsonStrings({ isSkipped, isByLine: false }).write(
    bytes,
    ({ parent, path, start, end, text }) => {
      const isKind = path === '.input.role' || path === '.input.type'
      if ((isKind || path === '.input.id') && parent !== item.parent) {
        hasUntagged ||= isItemState()
        item = { parent, hasUntaggedId: false, isClients: false }
      }
      item.isClients ||= isKind && CLIENTS_ITEM.test(text)
      const isState = isStateAt(path)
      if (tags.size > 1 || pieces.length > 2 * MODEL_TAGS_MAX || (!isState && !isIdAt(path))) return
      const hasMark = end - start >= TAG_CHARS && bytes[end - TAG_CHARS] === UNDERSCORE
      const tag = hasMark ? bytes.toString('latin1', end - TAG_CHARS, end) : ''
      if (!TAG.test(tag)) {
        if (path === '.input.id') item.hasUntaggedId = true
        else hasUntagged ||= isState
        return
      }
      if (isState) tags.add(tag)
      // Clients join the pieces of a streamed signature, and each piece has the tag.
      const bare = bytes.toString('latin1', start, end).replaceAll(tag, '')
      // An escape such as `\_rw…` is not JSON. Without the tag, it would swallow the closing quote.
      if (bytes.subarray(start, end).includes(`\\${tag}`)) return
      pieces.push(bytes.subarray(copied, start), Buffer.from(bare, 'latin1'))
      copied = end
    },
  )
  const body = copied === 0 ? bytes : Buffer.concat([...pieces, bytes.subarray(copied)])
  return { tags, hasUntagged: hasUntagged || isItemState(), body }
}

/**
 * Returns a filter that tags the state in a response. Resources of the model's first provider get no tag, because state without a tag
 * goes there.
 */
export function stateTagger(response: {
  readonly tag: string
  readonly isOfFirst: boolean
  readonly isStream: boolean
  readonly type: Endpoint['type']
}): StreamedBody {
  const tag = Buffer.from(response.tag)
  const strings = new JsonStrings({ isSkipped, isByLine: response.isStream })
  const isTagged = memoized(
    (path) =>
      OF_CALLS.test(path) ||
      (response.type !== 'chat' && OWN_ID.test(path)) ||
      (!response.isOfFirst && RESOURCES.test(path)),
  )
  return {
    data(bytes, from, to, pass) {
      const piece = bytes.subarray(from, to)
      const parts: Buffer[] = []
      let copied = 0
      strings.write(piece, ({ path, end }) => {
        if (!isTagged(path)) return
        parts.push(piece.subarray(copied, end), tag)
        copied = end
      })
      if (parts.length === 0) return pass(bytes, from, to)
      const tagged = Buffer.concat([...parts, piece.subarray(copied)])
      return pass(tagged, 0, tagged.length)
    },
  }
}

/** A body repeats few paths, but may do so millions of times. */
function memoized(test: (path: string) => boolean): (path: string) => boolean {
  const results = new Map<string, boolean>()
  return (path) => {
    const result = results.get(path) ?? test(path)
    results.set(path, result)
    return result
  }
}

/** Matches a path that ends with one of the patterns. */
function matchAny(...patterns: readonly RegExp[]): RegExp {
  return new RegExp(`(?:${patterns.map(({ source }) => source).join('|')})$`)
}
