import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '..')

/** A fenced code block of a page. */
export type Block = {
  readonly page: string
  /** First word after the fence, such as `sh`. */
  readonly language: string
  /** The rest of the line. In shell blocks it specifies which test runs the commands. */
  readonly mark: string
  readonly text: string
}

/** README and all handwritten pages under docs/, as paths from the root. */
export const PAGES: readonly string[] = [
  'README.md',
  ...globSync('docs/**/*.md', {
    cwd: ROOT,
    exclude: ['docs/reference', 'docs/generator'],
  }).toSorted(),
]

export function readPage(page: string): string {
  return readFileSync(join(ROOT, page), 'utf8')
}

/** The fenced blocks of a page, from top to bottom. */
export function blocksOf(page: string): readonly Block[] {
  const fences = readPage(page).matchAll(/^```(\w+) ?(.*)\n([^]*?)^```$/gm)
  return [...fences].map(([, language = '', mark = '', text = '']) => ({
    page,
    language,
    mark,
    text,
  }))
}

/** Matches output that contains these lines in order, with any text between them. */
export function shown(text: string): RegExp {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const patterns = lines.map((line) =>
    line
      .trim()
      .split(/(…|\s+)/)
      .map((part) => (part === '…' ? '.*' : /^\s+$/.test(part) ? '\\s+' : RegExp.escape(part)))
      .join(''),
  )
  return new RegExp(patterns.join('[^]*\\n.*'))
}
