/** The rule `identityHeaders` of a plugin that may forward a token or a key. A target may read it without verifying it again. */
export function keptHeaders(
  {
    header,
    keep,
  }: {
    readonly header?: string | readonly string[] | false | undefined
    readonly keep?: boolean | undefined
  },
  usual = 'Authorization',
): { readonly verified: readonly string[]; readonly schemes: readonly string[] } {
  const names = keep === true && header !== false ? [header ?? usual].flat() : []
  const verified = names.filter((name) => name.toLowerCase() !== 'authorization')
  return { verified, schemes: verified.length < names.length ? ['bearer'] : [] }
}
