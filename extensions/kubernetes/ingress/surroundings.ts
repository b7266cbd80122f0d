import type { Objects } from '../objects.ts'
import type { Output, Source } from '../translate/output.ts'
import type { IngressPath } from './paths.ts'

/** Raises an Event. */
export type Warn = (source: Source, reason: string, message: string) => void

/** What the translation of a path needs to know about the other objects. */
export type Surroundings = {
  readonly objects: Objects
  readonly output: Output
  readonly warn: Warn
  readonly hasTls: (path: IngressPath) => boolean
}
