const SECRET = /\bsecret\(\s*(?:'([^'\\\n]+)'|"([^"\\\n]+)"|`([^`\\$\n]+)`)\s*\)/g

/** The names of Secrets that a script reads: `secret('NAME')`, with the name as a string literal. */
export function secretsInScript(source: string): readonly string[] {
  const names = [...source.matchAll(SECRET)].map(([, a, b, c]) => a ?? b ?? c ?? '')
  return [...new Set(names)]
}
