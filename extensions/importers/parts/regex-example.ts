import { compileRegex } from '#shared/routing/compile/regex.ts'
import { parseRegex, type Alternatives, type RegexTerm } from '#shared/text/regex-syntax.ts'

/** The characters of a path segment, in the order in which examples prefer them. */
export const SEGMENT_CHARS =
  "a1-_.Abcdefghijklmnopqrstuvwxyz023456789BCDEFGHIJKLMNOPQRSTUVWXYZ~!$&'()*+,;=:@%".split('')
const REPETITIONS_MAX = 1_000

/** Returns a short text that an expression probably matches. Assertions are ignored, so the caller must test it. */
export function exampleOfRegex(source: string): string {
  return generateExample(parseRegex(source))
}

/** Chooses the first alternative and the fewest repetitions everywhere. */
function generateExample([terms = []]: Alternatives): string {
  return terms.map(exampleOfTerm).join('')
}

function exampleOfTerm(term: RegexTerm): string {
  const { source } = term
  switch (term.type) {
    case 'group':
      return generateExample(term.alternatives)
    case 'repeat':
      return exampleOfTerm(term.of).repeat(Math.min(term.min, REPETITIONS_MAX))
    case 'escape':
    case 'class': {
      const compiled = compileRegex(source)
      const candidates = /^\\[AzZbB]/.test(source)
        ? []
        : [...SEGMENT_CHARS, '/', ' ', ...source.split('')]
      return candidates.find((each) => compiled.ok && compiled.regex.test(each)) ?? ''
    }
    case 'any':
      return 'a'
    default:
      return term.type === 'literal' ? source : ''
  }
}
