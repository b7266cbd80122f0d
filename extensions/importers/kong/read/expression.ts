import { ANY_PATH, type KongPath } from '../paths.ts'

/**
 * Reads the `expression` of a route: `http.path == "/x"` or `http.path ^= "/x"`. Anything else has no equivalent. Then `paths` are
 * those that it may match, as far as it names any.
 */
export function readExpression(text: string): {
  readonly isKnown: boolean
  readonly paths: readonly KongPath[]
} {
  const terms = Array.from(
    text.matchAll(/http\.path\s*(==|\^=|~|=\^|contains)\s*r?#?"((?:[^"\\]|\\.)*)"#?/g),
    ([all, operator = '', value = '']) => ({ all, operator, value }),
  )
  const [first] = terms
  const bare = text
    .trim()
    .replace(/^\((.*)\)$/s, '$1')
    .trim()
  const isKnown = first?.all === bare && ['==', '^='].includes(first.operator)
  const paths = terms.flatMap(({ operator, value }): KongPath[] => {
    const isExpression = operator === '~'
    if (!['==', '^=', '~'].includes(operator) || value === '') return []
    const path = isExpression ? value.replace(/^\^/, '') : value
    return path.startsWith('/') ? [{ text: path, isExpression, isExact: operator === '==' }] : []
  })
  // An alternative without a readable path may take any path.
  const isWider = /!\s*\(/.test(text) || text.split('||').length > paths.length
  return {
    isKnown,
    paths: isWider ? [ANY_PATH] : paths,
  }
}
