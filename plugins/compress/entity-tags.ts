/**
 * A body in another coding needs another strong entity tag (RFC 9110 8.8.3.3). We add the coding to the target's tag: `"a"` becomes
 * `"a-raftway-gzip"`. When the client sends the tag back, the target gets its own: otherwise a write with If-Match would fail after each
 * compressed read.
 */
const OURS = /-raftway-(\w+)"/g

/** The tag of a body in another coding. A weak tag is unchanged, because it applies to every coding. */
export function tagWith(tag: string, coding: string): string {
  return tag.startsWith('"') && tag.endsWith('"') ? `${tag.slice(0, -1)}-raftway-${coding}"` : tag
}

/** The tags of If-Match or If-None-Match as the target knows them. Tags of codings that `isMeant` refuses stay as they are. */
export function targetTags(field: string, isMeant: (coding: string) => boolean): string {
  return field.replace(OURS, (ours, coding: string) => (isMeant(coding) ? '"' : ours))
}

/** The tag of a 304 as the client knows it: the one in its If-None-Match that corresponds to the target's `tag`. */
export function clientTag(tag: string, ifNoneMatch: string): string {
  const opaque = tag.replace(/^W\//, '')
  const sent = Array.from(ifNoneMatch.matchAll(/"[^"]*"/g), ([each]) => each)
  if (sent.includes(opaque)) return tag
  return sent.find((each) => targetTags(each, () => true) === opaque) ?? tag
}
