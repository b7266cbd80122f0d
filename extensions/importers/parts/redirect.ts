import type { ReplyOptions } from '#plugins/reply/options.ts'

/** Returns a fixed response as the options of a redirect. Null: it has no redirect status, or no `Location`. */
export function toRedirect(
  status: number,
  headers: Readonly<Record<string, string>>,
): ReplyOptions | null {
  const all = Object.entries(headers)
  const location = all.find(([name]) => name.toLowerCase() === 'location')
  if (location === undefined || ![301, 302, 303, 307, 308].includes(status)) return null
  const others = all.filter((header) => header !== location)
  return {
    status,
    redirect: location[1],
    ...(others.length > 0 && { headers: Object.fromEntries(others) }),
  }
}
