// Kong files have placeholders of three kinds: `${{ env "NAME" }}` of decK, `$NAME` and `${NAME}` of start scripts, and `{vault://…}`
// of Kong itself. An unavailable value becomes a marker, which `missingIn` finds. So the text of a placeholder never becomes a key or
// an address.

type Env = Readonly<Record<string, string | undefined>>

// Unicode private-use characters, which no configuration contains.
const [OPEN, CLOSE] = ['\uE000', '\uE001']
const DECK = /\$\{\{\s*(.*?)\s*\}\}/g
const PLACEHOLDERS =
  /\uE000(?<deck>\d+)\uE001|\{vault:\/\/(?<vault>[^}]*)\}|\$\{(?<braced>[A-Za-z_]\w*)(?::?-(?<usual>[^}]*))?\}|\$(?<plain>[A-Z_][A-Z0-9_]*)\b|^\$(?<whole>[A-Za-z_]\w*)$/g
const MARK = /\uE000([^\uE001]*)\uE001/g

/** Extracts decK expressions from a file, so that it can be parsed. `fillPlaceholders` inserts their values. */
export function protectDeck(text: string): {
  readonly text: string
  readonly expressions: readonly string[]
} {
  const expressions: string[] = []
  const safe = text.replaceAll(DECK, (_all, expression: string) => {
    expressions.push(expression)
    return `${OPEN}${expressions.length - 1}${CLOSE}`
  })
  return { text: safe, expressions }
}

/** Replaces the placeholders in all texts of a parsed file. */
export function fillPlaceholders(
  value: unknown,
  expressions: readonly string[],
  env: Env,
): unknown {
  if (typeof value === 'string') return fillText(value, expressions, env)
  if (Array.isArray(value)) return value.map((each) => fillPlaceholders(each, expressions, env))
  if (value === null || typeof value !== 'object') return value
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [
      name,
      fillPlaceholders(member, expressions, env),
    ]),
  )
}

/** Describes the missing values in a string: `the variable NAME`. */
export function missingIn(text: string): readonly string[] {
  return Array.from(text.matchAll(MARK), ([, what = '']) => what)
}

/** Replaces the markers for missing values with readable descriptions. */
export function readable(text: string): string {
  return text.replaceAll(MARK, '($1)')
}

/** Returns the text before the first missing value. */
export function beforeMissing(text: string): string {
  return text.split(OPEN, 1)[0] ?? ''
}

function fillText(text: string, expressions: readonly string[], env: Env): string {
  return text.replaceAll(PLACEHOLDERS, (...found: readonly unknown[]) => {
    // The named groups come last.
    const groups = found.at(-1) as Partial<Record<string, string>>
    const { deck, vault, braced, usual, plain, whole } = groups
    if (deck !== undefined) return deckValue(expressions[Number(deck)] ?? '', env)
    if (vault !== undefined) return vaultValue(vault, env)
    const name = braced ?? plain ?? whole ?? ''
    return env[name] ?? usual ?? marked(`the variable ${name}`)
  })
}

/** `env "NAME"`, optionally followed by functions such as `| toInt`. YAML needs none of them here. */
function deckValue(expression: string, env: Env): string {
  const [, name] = /^env\s+["'`]?([A-Za-z_]\w*)/.exec(expression) ?? []
  if (name === undefined) return marked(`the value of "${expression}"`)
  return env[name] ?? marked(`the variable ${name}`)
}

/** Kong reads `{vault://env/my-key}` from the variable MY_KEY. Other vaults are not accessible. */
function vaultValue(reference: string, env: Env): string {
  const [, name] = /^env\/([\w-]+)$/.exec(reference) ?? []
  const value = name === undefined ? undefined : env[name.toUpperCase().replaceAll('-', '_')]
  return value ?? marked(`the secret {vault://${reference}}`)
}

function marked(what: string): string {
  return `${OPEN}${what}${CLOSE}`
}
