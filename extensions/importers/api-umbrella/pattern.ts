import {
  allTerms,
  literalCharacter,
  parseRegex,
  type RegexTerm,
} from '#shared/text/regex-syntax.ts'
import { parseExpression } from '../parts/expression.ts'
import type { Pattern } from '../parts/regex-language.ts'

/**
 * Parses an expression of API Umbrella, which ignores case. The pattern is null for an unsupported construct, such as a
 * lookahead, a backreference or a word boundary. `before` is then the text with which every match begins.
 */
export function parsePattern(
  source: string,
): { readonly pattern: Pattern } | { readonly pattern: null; readonly before: string } {
  const tree = parseRegex(source)
  const { isExact, pattern } = parseExpression(source, true)
  if (isExact && allTerms(tree).every(isSupported)) return { pattern }
  const [[anchor, ...terms] = [], ...others] = tree
  let before = ''
  for (const term of anchor?.source === '^' && others.length === 0 ? terms : []) {
    const isRepeated = term.type === 'repeat' && term.source.endsWith('+') && term.min > 0
    const character = literalCharacter(isRepeated ? term.of : term)
    before += character ?? ''
    if (character === null || isRepeated) break
  }
  return { pattern: null, before }
}

function isSupported(term: RegexTerm): boolean {
  if (term.type === 'group') return term.name !== null || term.opener === '(?:'
  if (term.type === 'class') return !/^\[\^?\]|.\[[:.=]/.test(term.source)
  if (term.type === 'escape') return /^\\(?:[dDwWsS]|[^A-Za-z\d])$/.test(term.source)
  return term.type !== 'flags' && term.source !== '['
}
