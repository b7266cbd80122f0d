import type { UpstreamSpec } from '../../../shared/definitions/upstreams/upstream.ts'
import { Unsupported } from './conditions.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import { closest, type Scope } from './read/scope.ts'

type Flags = NonNullable<UpstreamSpec['cookieFlags']>

/** The prefix of a location, and the path in `proxy_pass` that replaces it. */
export type ReplacedPrefix = { readonly from: string; readonly to: string }

type Target = { readonly host: string; readonly prefix: ReplacedPrefix | null }

const FLAGS: ReadonlyMap<string, Flags> = new Map<string, Flags>([
  ['secure', { secure: true }],
  ['httponly', { httpOnly: true }],
  ['samesite=strict', { sameSite: 'strict' }],
  ['samesite=lax', { sameSite: 'lax' }],
  ['samesite=none', { sameSite: 'none' }],
])
const LAX_TO_STRICT = [undefined, 'none', 'lax', 'strict']

/**
 * Reads `proxy_cookie_flags`, and the flags that users append to the replacement of `proxy_cookie_path` or `proxy_cookie_domain`.
 * Throws Untold for a flag that is only known at run time.
 */
export function cookiesOf(
  scope: Scope,
  target: Target,
  remarks: Remarks,
): Pick<UpstreamSpec, 'cookieFlags'> {
  const directives = ['path', 'domain', 'flags']
    .flatMap((name) => closest(scope, `proxy_cookie_${name}`))
    .filter(({ args }) => args.length > 1)
  const flags: Flags = {}
  for (const directive of directives) {
    const { args, name, place } = directive
    const isForFlags = name === 'proxy_cookie_flags'
    const words = (isForFlags ? args : (args[1] ?? '').split(';')).slice(1)
    if (isForFlags && !/^~\*?\^?(?:\.[*+])?\$?$/.test(args[0] ?? ''))
      remarks.changed(place, `all cookies of the target get these flags, not only ${args[0]}`)
    if (!isForFlags && !isTranslated(directive, target)) {
      remarks.changed(
        place,
        `cookies do not get ${args[1]?.split(';')[0]}: Raftway only translates the host of the target and the prefix of the route`,
      )
    }
    for (const word of words
      .map((each) => each.trim().toLowerCase())
      .filter((each) => each !== '')) {
      if (word.includes('$'))
        throw new Unsupported(place, `has the cookie flag ${word}. Write it without a variable`)
      const flag = FLAGS.get(word)
      if (flag === undefined) remarks.lost(place, `cookies do not get ${word}`)
      const isLaxer =
        flag?.sameSite !== undefined &&
        LAX_TO_STRICT.indexOf(flag.sameSite) < LAX_TO_STRICT.indexOf(flags.sameSite)
      if (!isLaxer) Object.assign(flags, flag)
    }
  }
  return Object.keys(flags).length === 0 ? {} : { cookieFlags: flags }
}

/** Whether the gateway already translates cookies to this path or domain. */
function isTranslated(
  { args: [from = '', replacement = ''], name }: Directive,
  { host, prefix }: Target,
): boolean {
  const [to = ''] = replacement.split(';')
  if (from === to || (/^~\*?\^?\((?:\/?\.[*+])\)\$?$/.test(from) && to === '$1')) return true
  if (name === 'proxy_cookie_path') return from === prefix?.to && to === prefix.from
  return from === host.replace(/:\d+$/, '') && /^\$(?:host|server_name)$/.test(to)
}
