import { quoteRegex } from '../../../shared/routing/compile/regex.ts'
import { Unsupported } from './conditions.ts'
import { parseExpression } from '../parts/expression.ts'
import { closest, type Scope } from './read/scope.ts'
import type { Run } from './values.ts'

const SCHEME = '^(?i:https?)://'

/**
 * Returns the value of `$invalid_referer`. It becomes conditions on the header: the plugin `referer-allow` also accepts `Origin`,
 * and has no equivalent of `blocked`.
 */
export function isInvalidReferer(scope: Scope, run: Run): boolean {
  const directives = closest(scope, 'valid_referers')
  const [first] = directives
  if (first === undefined) return false
  const names = directives
    .flatMap(({ args }) => args)
    .flatMap((name) =>
      name === 'server_names' ? closest(scope, 'server_name').flatMap(({ args }) => args) : name,
    )
  const patterns = names
    .filter((name) => name !== 'none' && name !== 'blocked')
    .map((name) => patternOf(name, first.place))
  const listed = patterns.length === 0 ? [] : [{ regex: `${SCHEME}(?:${patterns.join('|')})` }]
  const answers = [
    ...listed.map((referer) => ({ referer, isValid: true })),
    { referer: { regex: SCHEME }, isValid: false },
    { referer: { present: true }, isValid: names.includes('blocked') },
  ]
  const options = answers.map(({ referer }) => ({ headers: { referer } }))
  const answer = answers[run.choose(`referer ${first.place}`, [...options, {}])]
  return !(answer?.isValid ?? names.includes('none'))
}

/** Returns an expression for what follows the scheme. */
function patternOf(name: string, place: string): string {
  if (name.startsWith('~')) {
    const { isExact, source } = parseExpression(name.slice(1), false)
    const isAnchored = source.startsWith('^')
    const rest = isAnchored ? source.slice(1) : source
    if (!isExact || /(?<!\[)\^/.test(rest) || (isAnchored && rest.includes('|')))
      throw new Unsupported(
        place,
        `has the expression ${name}, which no route can use. List the hosts`,
      )
    return `${isAnchored ? '' : '.*'}(?i:${rest})`
  }
  const [, start = '', host = '', end, path] = /^(\*\.|\.)?([^/]*?)(\.\*)?(\/.*)?$/.exec(name) ?? []
  const before = start === '' ? '' : `(?:[^/:]*\\.)${start === '.' ? '?' : ''}`
  const after = path === undefined ? '(?:[:/]|$)' : `(?::[^/]*)?${quoteRegex(path)}`
  return `${before}(?i:${quoteRegex(host)})${end === undefined ? '' : '\\.[^/:]+'}${after}`
}
