import { createRequire } from 'node:module'
import type * as Core from '@bufbuild/protobuf'
import type * as Reflection from '@bufbuild/protobuf/reflect'
import type * as Wire from '@bufbuild/protobuf/wire'
import type * as WellKnown from '@bufbuild/protobuf/wkt'

type Library = typeof Core & typeof Reflection & typeof Wire & typeof WellKnown

let library: Library | null = null

/**
 * Returns the exports of @bufbuild/protobuf, which loads on the first call. That takes 140 ms and 20 MB, and every process that validates
 * definitions imports `options.ts`. So the modules that it imports call this only within their functions.
 */
export function protobuf(): Library {
  if (library !== null) return library
  const require = createRequire(import.meta.url)
  library = {
    ...require('@bufbuild/protobuf'),
    ...require('@bufbuild/protobuf/reflect'),
    ...require('@bufbuild/protobuf/wire'),
    ...require('@bufbuild/protobuf/wkt'),
  } as Library
  return library
}
