import { compileRegex } from '../../../shared/routing/compile/regex.ts'
import { parseRegex, type Alternatives, type Term } from '../../../shared/text/regex-syntax.ts'

/** The characters that an example prefers within a class. */
const LIKELY = 'a1/-_.A '
const ESCAPES: Readonly<Record<string, string>> = { d: '1', w: 'a', s: ' ', D: 'a', W: '-', S: 'a' }
const REPETITIONS_MAX = 100

/** Returns a short path that a regular expression matches, or null if none was found. */
export function pathFor(source: string): string | null {
  const compiled = compileRegex(source)
  if (!compiled.ok) return null
  const path = exampleOf(parseRegex(source)).replace(/^\/?/, '/')
  return !/[\s?#]/.test(path) && compiled.regex.test(path) ? path : null
}

/** Chooses the first alternative and the fewest repetitions everywhere. */
function exampleOf([terms = []]: Alternatives): string {
  return terms.map(exampleOfTerm).join('')
}

function exampleOfTerm(term: Term): string {
  const { source } = term
  switch (term.type) {
    case 'group':
      return exampleOf(term.alternatives)
    case 'repeat':
      return exampleOfTerm(term.of).repeat(Math.min(term.min, REPETITIONS_MAX))
    case 'escape':
      return /^\\[AzZbB]/.test(source) ? '' : (ESCAPES[source.slice(1)] ?? source.slice(1))
    case 'class': {
      const compiled = compileRegex(source)
      const candidates = (LIKELY + source.replace(/^\[\^?/, '')).split('')
      return candidates.find((each) => compiled.ok && compiled.regex.test(each)) ?? ''
    }
    case 'any':
      return 'a'
    default:
      return term.type === 'literal' ? source : ''
  }
}
