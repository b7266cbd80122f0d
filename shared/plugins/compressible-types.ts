import { typeMatcher } from '../text/type-patterns.ts'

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

/** Returns the test for the content types that `compress` compresses with these `types`. gRPC has its own compression. */
export function compressibleTypes(types = TYPES): (contentType: string) => boolean {
  const isListed = typeMatcher(types)
  return (type) => isListed(type) && !/^application\/grpc/i.test(type)
}
