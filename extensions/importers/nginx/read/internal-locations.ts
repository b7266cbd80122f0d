import type { Remarks } from '../../parts/remarks.ts'
import type { Directive } from './parse.ts'

/** The directives whose arguments lead to another location. */
const JUMPS =
  /^(?:rewrite|try_files|error_page|auth_request|mirror|index|post_action|add_(?:before|after)_body)$/

const NOT_FOLLOWED = 'Raftway does not follow X-Accel-Redirect, so clients get an empty response'

/**
 * Reports the internal locations of a server that none of its directives leads to. Then its targets name them in X-Accel-Redirect,
 * usually for downloads that they have authorized.
 */
export function reportTargetRedirects(server: readonly Directive[], remarks: Remarks): void {
  const all = flatten(server)
  const internal = all.filter(
    ({ name, block }) => name === 'location' && block?.some((each) => each.name === 'internal'),
  )
  const hidden = new Set(flatten(internal))
  const passes = all.filter(
    (each) => /^(?:proxy|fastcgi|uwsgi|scgi)_pass$/.test(each.name) && !hidden.has(each),
  )
  if (passes.length === 0) return
  const addresses = all.flatMap(({ name, args }) =>
    JUMPS.test(name) ? args.slice(name === 'rewrite' ? 1 : 0) : [],
  )
  for (const { args, block, place } of internal) {
    if (addresses.some((address) => leadsTo(address, args))) continue
    const own = flatten(block ?? []).find(({ name }) => name === 'proxy_pass')
    // Such a location more likely hides a path of the application.
    const isSameTarget =
      own !== undefined && passes.some((each) => readHost(each) === readHost(own))
    if (isSameTarget) remarks.note(`${place}: ${NOT_FOLLOWED} if a target names this location`)
    else remarks.lost(place, `${NOT_FOLLOWED}. Let the target send these files itself`)
  }
}

function readHost({ args: [url = ''] }: Directive): string | undefined {
  return url.split('/')[2]
}

function leadsTo(address: string, location: readonly string[]): boolean {
  const text = location.at(-1) ?? ''
  if (location[0]?.startsWith('~') !== true)
    return address.startsWith(text.replace(/^(?:=|\^~)/, ''))
  try {
    return new RegExp(text.replace(/^~\*?/, ''), 'i').test(address.replaceAll(/\$\w+/g, '0'))
  } catch {
    return false
  }
}

function flatten(directives: readonly Directive[]): readonly Directive[] {
  return directives.flatMap((directive) => [directive, ...flatten(directive.block ?? [])])
}
