import { posix } from 'node:path'
import type { ImportInput } from '../../source.ts'
import { parseNginx, type Directive } from './parse.ts'
import type { Remarks } from '../../parts/remarks.ts'

/** Files that may be missing, with their directives if those matter. */
const KNOWN: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'mime.types': '',
    fastcgi_params: '',
    'fastcgi.conf': '',
    uwsgi_params: '',
    scgi_params: '',
    'koi-win': '',
    'koi-utf': '',
    'win-utf': '',
    'options-ssl-nginx.conf': '',
    proxy_params: `
    proxy_set_header Host $http_host;
    proxy_set_header X-Real-IP $remote_addr;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto $scheme;`,
  }),
)

const DEPTH_MAX = 20
const PATTERN = /[*?[]/

type File = ImportInput['files'][number]

/** Reads the configuration with everything that it includes. */
export function readConfig(input: ImportInput, remarks: Remarks): readonly Directive[] {
  const { files } = input
  const whole = files.filter(({ name }) => /(?:^|\/)nginx\.conf$/.test(name)).slice(0, 1)
  const included = new Set<string>()
  const reader = new IncludeReader(input, remarks, included)
  const read = (whole.length > 0 ? whole : files).map(({ name, text }) => ({
    name,
    directives: reader.read({ name, text }, []),
  }))
  // In a folder, files that others include are not read as top-level files.
  return read.filter(({ name }) => !included.has(name)).flatMap(({ directives }) => directives)
}

class IncludeReader {
  readonly #input: ImportInput
  readonly #remarks: Remarks
  readonly #included: Set<string>

  constructor(input: ImportInput, remarks: Remarks, included: Set<string>) {
    this.#input = input
    this.#remarks = remarks
    this.#included = included
  }

  /** Reads a file with its includes. `outer` are the names of the files that include it. */
  read({ name, text }: File, outer: readonly string[]): readonly Directive[] {
    return this.#resolve(parseNginx(this.#filledIn(text), name), [...outer, name])
  }

  /** Fills in `${APP_PORT}` from the environment, as the Docker image of nginx does with templates. */
  #filledIn(text: string): string {
    return text.replaceAll(
      /\$\{([A-Z][A-Z\d_]*)\}|\$([A-Z][A-Z\d_]*)\b/g,
      (whole, braced, plain) => {
        const name = String(braced ?? plain)
        const value = this.#input.env[name]
        if (value === undefined || text.includes(`set $${name} `)) return whole
        this.#remarks.note(`$${name} was filled in from the environment`)
        return value
      },
    )
  }

  /**
   * Replaces each `include` with the contents of its files. A missing file becomes `missing_file`, regardless of its name, because it
   * may restrict access.
   */
  #resolve(directives: readonly Directive[], open: readonly string[]): readonly Directive[] {
    return directives.flatMap((directive): readonly Directive[] => {
      const { args, block, name, place } = directive
      if (name !== 'include') {
        return [block === null ? directive : { ...directive, block: this.#resolve(block, open) }]
      }
      const [path = ''] = args
      // Distributions link their `load_module` lines from outside the configuration's folder.
      if (/\/modules(?:-enabled)?\/\*\.conf$/.test(path)) return []
      const found = open.length < DEPTH_MAX ? this.#find(path, open) : []
      if (found.length === 0) return this.#missing(path, place)
      return found.flatMap(({ name: file, text }) =>
        text === undefined ? this.#missing(file, place) : this.read({ name: file, text }, open),
      )
    })
  }

  #missing(path: string, place: string): readonly Directive[] {
    const known = KNOWN.get(posix.basename(path))
    if (known !== undefined) return parseNginx(known, '').map((each) => ({ ...each, place }))
    const isPattern = PATTERN.test(path)
    if (isPattern && this.#hasFolder(path)) {
      this.#remarks.note(`${place}: no file matches ${path}`)
      return []
    }
    const what = isPattern ? `the folder ${posix.dirname(path)}` : path
    this.#remarks.lost(
      place,
      `${what} is missing, and may have restricted access. Copy it next to the configuration, or remove the include`,
    )
    return [{ name: 'missing_file', args: [path], place, block: null }]
  }

  /** An existing folder without matching files loses nothing: nginx includes nothing either. */
  #hasFolder(pattern: string): boolean {
    const folder = posix.dirname(pattern)
    return (
      folder === '.' || pathSuffixes(folder).some((end) => this.#input.hasFolder?.(end) === true)
    )
  }

  /** Files that match a pattern and cannot be read have no text. */
  #find(
    path: string,
    open: readonly string[],
  ): readonly { readonly name: string; readonly text: string | undefined }[] {
    for (const end of pathSuffixes(path)) {
      const isPattern = PATTERN.test(end)
      const found = (isPattern ? this.#fitting(end, path) : [end]).flatMap((name) => {
        if (open.includes(name)) return []
        const text =
          this.#input.files.find((file) => file.name === name)?.text ?? this.#input.read(name)
        return text === undefined && !isPattern ? [] : [{ name, text }]
      })
      for (const { name } of found) this.#included.add(name)
      if (found.length > 0) return found
    }
    return []
  }

  /** Returns the files that match `pattern`, which is the end of the path `whole`. */
  #fitting(pattern: string, whole: string): readonly string[] {
    const source = pattern
      .replaceAll(/[.+^${}()|\\]/g, '\\$&')
      .replaceAll('*', '[^/]*')
      .replaceAll('?', '[^/]')
    const test = new RegExp(`^${source}$`)
    const named = this.#input.files.map(({ name }) => name).filter((name) => test.test(name))
    // Without its folder, `conf.d/*.conf` matches any file. Then only the files that the user passed are used, and only once.
    if (pattern !== whole && !pattern.includes('/')) {
      const isForServers = /\/(?:conf\.d|http\.d|sites-enabled)\/[^/]*$/.test(whole)
      return isForServers ? named.filter((name) => !this.#included.has(name)) : []
    }
    return [...new Set([...named, ...(this.#input.find?.(pattern) ?? [])])].toSorted()
  }
}

/** A configuration is often copied without its folder, so the end of an absolute path may be enough. */
function pathSuffixes(path: string): readonly string[] {
  if (!path.startsWith('/')) return [path]
  const parts = path.split('/').filter((part) => part !== '')
  return [...parts.map((_, at) => parts.slice(at).join('/')), path]
}
