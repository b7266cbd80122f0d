/** One statement of a configuration: `listen 80;` or `server { … }`. */
export type Directive = {
  readonly name: string
  /** Without quotes, and with escapes resolved as nginx does. */
  readonly args: readonly string[]
  /** `FILE:LINE`, where the statement begins. */
  readonly place: string
  /** Null: it ends with a semicolon. Lua code is an empty block. */
  readonly block: readonly Directive[] | null
}

type Token = {
  readonly text: string
  readonly line: number
  readonly type: 'word' | ';' | '{' | '}'
}

/** Parses the configuration syntax of nginx. Where nginx would refuse to start, it calls `fault`, which must throw. */
export function parseDirectives(
  text: string,
  file: string,
  fault: (line: number, message: string) => never,
): readonly Directive[] {
  const top: Directive[] = []
  const open: { readonly directive: Omit<Directive, 'block'>; readonly outer: Directive[] }[] = []
  let here = top
  let words: Token[] = []
  const taken = (line: number): Omit<Directive, 'block'> => {
    const [first, ...rest] = words
    words = []
    if (first === undefined) return fault(line, 'has no directive before ";" or "{"')
    const args = rest.map((word) => word.text)
    return { name: first.text, args, place: `${file}:${first.line}` }
  }
  for (const token of tokens(text, fault)) {
    switch (token.type) {
      case 'word':
        words.push(token)
        break
      case ';':
        here.push({ ...taken(token.line), block: null })
        break
      case '{':
        open.push({ directive: taken(token.line), outer: here })
        here = []
        break
      case '}': {
        const ended = open.pop()
        if (ended === undefined || words.length > 0) {
          return fault(token.line, 'has an unexpected "}": a ";" may be missing before it')
        }
        ended.outer.push({ ...ended.directive, block: here })
        here = ended.outer
        break
      }
    }
  }
  const last = words[0]?.line ?? (open.length > 0 ? text.split('\n').length : null)
  return last === null ? top : fault(last, 'ends within a directive: a ";" or "}" is missing')
}

/** A quoted word, a plain word, or punctuation. In a plain word, `${` opens a variable, not a block. */
const TOKEN =
  /(?<space>\s+|#[^\n]*)|"(?<double>(?:\\[^]|[^"\\])*)"|'(?<single>(?:\\[^]|[^'\\])*)'|(?<mark>[;{}])|(?<word>(?:\\[^]|\$\{|[^\s;{\\])+)/y

const LUA_BLOCK = /_by_lua_block$/

function* tokens(
  text: string,
  fault: (line: number, message: string) => never,
): Generator<Token, void> {
  let line = 1
  let isLua = false
  for (let at = text.startsWith('\uFEFF') ? 1 : 0; at < text.length;) {
    TOKEN.lastIndex = at
    const found = TOKEN.exec(text)
    if (found === null) {
      fault(line, 'has a quotation mark that is never closed')
      return
    }
    const { space, double, single, mark, word } = found.groups ?? {}
    if (mark === '{' && isLua) {
      const end = endOfLua(text, at + 1)
      yield { text: '{', line, type: '{' }
      yield { text: '}', line, type: '}' }
      line += linesIn(text.slice(at, end))
      at = end
      isLua = false
      continue
    }
    if (mark === ';' || mark === '{' || mark === '}') yield { text: mark, line, type: mark }
    else if (space === undefined) {
      yield { text: unescaped(double ?? single ?? word ?? ''), line, type: 'word' }
      isLua = word !== undefined && (isLua || LUA_BLOCK.test(word))
    }
    line += linesIn(found[0])
    at = TOKEN.lastIndex
  }
}

/** Returns the index after the brace that closes a Lua block. Braces in strings and comments are ignored. */
function endOfLua(text: string, start: number): number {
  const parts =
    /--\[(=*)\[[^]*?\]\1\]|--[^\n]*|\[(=*)\[[^]*?\]\2\]|"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'|[{}]/g
  parts.lastIndex = start
  let depth = 1
  for (let part = parts.exec(text); part !== null; part = parts.exec(text)) {
    if (part[0] === '{') depth++
    if (part[0] === '}') depth--
    if (depth === 0) return parts.lastIndex
  }
  return text.length
}

/** nginx resolves these escapes. All others keep their backslash, so that expressions need only one. */
function unescaped(text: string): string {
  const meant: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n' }
  return text.replaceAll(/\\(["'\\trn])/g, (_, mark: string) => meant[mark] ?? mark)
}

function linesIn(text: string): number {
  return text.split('\n').length - 1
}
