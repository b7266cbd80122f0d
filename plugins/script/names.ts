const SECRET = /\bsecret\(\s*(?:'([^'\\\n]+)'|"([^"\\\n]+)"|`([^`\\$\n]+)`)\s*\)/g
/** The name ends before a path, or with the whole address. If the script adds to the text, the name is not known here. */
const FETCH = /\bfetch\(\s*['"`]https?:\/\/([^'"`/?#$\s]+)(?=[/?#]|['"`]\s*[,)])/gi
const COMMENT = /^\s*(?:\/\/|\*).*$/gm

/** The names of Secrets that a script reads: `secret('NAME')`, with the name as plain text. */
export function secretsInScript(source: string): readonly string[] {
  const names = [...source.matchAll(SECRET)].map(([, a, b, c]) => a ?? b ?? c ?? '')
  return [...new Set(names)]
}

/** The names of Upstreams that a script asks, as far as they stand in it as plain text: `fetch('http://NAME/path')`. */
export function upstreamsInScript(source: string): readonly string[] {
  const names = [...source.replaceAll(COMMENT, '').matchAll(FETCH)].map(([, name = '']) => name)
  return [...new Set(names)]
}
