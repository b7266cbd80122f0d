/** Lists the regular expressions among the patterns at `path`, for the rule `regexes` of a manifest. */
export function regexesIn(
  path: string,
  patterns: readonly (string | { readonly regex: string })[] = [],
): readonly { readonly path: string; readonly regex: string }[] {
  return patterns.flatMap((pattern, at) =>
    typeof pattern === 'string' ? [] : [{ path: `${path}.${at}.regex`, regex: pattern.regex }],
  )
}
