import { compilePattern, type CompiledPattern } from './pattern.ts'

/** Total size of the regular expressions in the schemas of one plugin. @limit Request validation */
const SCHEMA_REGEX_SIZE_MAX = 20_000
/** What a pattern counts at least: to compile it takes some time, however short it is. */
const SIZE_MIN = 20

/** Compiles the regular expressions of schemas, each once, up to a common size. */
export class PatternSet {
  readonly #patterns = new Map<string, CompiledPattern>()
  #size = 0

  of(source: string): CompiledPattern {
    let compiled = this.#patterns.get(source)
    if (compiled !== undefined) return compiled
    const bound = `${SCHEMA_REGEX_SIZE_MAX} (SCHEMA_REGEX_SIZE_MAX)`
    const reason = `makes the patterns of all schemas larger than ${bound} characters`
    compiled = this.#size > SCHEMA_REGEX_SIZE_MAX ? { ok: false, reason } : compilePattern(source)
    this.#size += Math.max(SIZE_MIN, compiled.ok ? compiled.pattern.size : 0)
    this.#patterns.set(source, compiled)
    return compiled
  }
}
