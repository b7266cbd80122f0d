/** Sets attributes, such as `Secure` or `SameSite=Lax`, on every `Set-Cookie` among header lines. */
export function withCookieFlags(lines: string, flags: readonly string[] | undefined): string {
  if (flags === undefined || flags.length === 0) return lines
  const names = flags.map(nameOf)
  return lines.replaceAll(/^set-cookie:[^\r\n]*/gim, (line) => {
    const [pair = '', ...attributes] = line.split(';')
    const kept = attributes.filter((each) => each.trim() !== '' && !names.includes(nameOf(each)))
    return `${[pair, ...kept].join(';')}; ${flags.join('; ')}`
  })
}

function nameOf(attribute: string): string {
  return attribute.replace(/=.*/s, '').trim().toLowerCase()
}
