import {
  isSignedForTarget,
  type CompilePlugin,
  type HeadEdits,
  type RequestContext,
} from '../../gateway/plugin.ts'
import { targetTags } from './entity-tags.ts'
import { accepts, parseAcceptEncoding } from './accept-encoding.ts'
import { compressedReply } from './compressed-reply.ts'
import { CompressedResponse } from './compressed-response.ts'
import type { declaration } from './options.ts'
import { typeMatcher } from '../../shared/text/type-patterns.ts'

const BYTES_MIN = 1_000
const TYPES: readonly string[] = [
  'text/*',
  'application/json',
  'application/*+json',
  'application/x-ndjson',
  'application/javascript',
  'application/xml',
  'application/*+xml',
  'application/wasm',
  'image/svg+xml',
]

/** Compresses responses after all body filters. */
export const compile: CompilePlugin<typeof declaration> = ({ types, bytesMin = BYTES_MIN }) => {
  const rules = { isCompressible: compressibleTypes(types), bytesMin }
  return {
    effects: { compresses: rules.isCompressible },
    requestHead(head, context) {
      if (context.exchange.wantsUpgrade || context.isGrpc || isSignedForTarget(context)) return
      restoreTags(head, context)
    },
    responseWriter: (context, owner, out) =>
      context.isGrpc || context.response.isLive || isSignedForTarget(context)
        ? out
        : new CompressedResponse(context, { owner, out }, rules),
    ownResponse: (context, reply) =>
      context.isGrpc ? reply : compressedReply(context, reply, rules),
  }
}

/** Restores the target's original entity tags in the request. */
function restoreTags(head: HeadEdits, { exchange }: RequestContext): void {
  const ifMatch = head.get('if-match')
  if (ifMatch !== undefined) restore(head, 'If-Match', ifMatch, () => true)
  const ifNoneMatch = head.get('if-none-match')
  if (ifNoneMatch === undefined) return
  const given = exchange.header('accept-encoding')
  const accepted = given === undefined ? null : parseAcceptEncoding(given)
  // A shared cache may send the tags of all its copies. A 304 must not choose one that this client cannot read.
  restore(
    head,
    'If-None-Match',
    ifNoneMatch,
    (coding) => accepted === null || coding === 'identity' || accepts(accepted, coding),
  )
}

function restore(
  head: HeadEdits,
  name: string,
  value: string,
  isMeant: (coding: string) => boolean,
): void {
  const restored = targetTags(value, isMeant)
  if (restored !== value) head.set(name, restored)
}

/** Returns the test for the content types that `compress` compresses with these `types`. gRPC has its own compression. */
function compressibleTypes(types = TYPES): (contentType: string) => boolean {
  const isListed = typeMatcher(types)
  return (type) => isListed(type) && !/^application\/grpc/i.test(type)
}
