import { hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { describeError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { hasCode, replaceFile } from './files.ts'

const RETRY_MS = 5_000

type Attempt = 'first' | 'retry'
type Work = (attempt: Attempt) => Promise<void>

/**
 * A list on disk that outlives the process. The first line is the SHA-256 of the second, which holds the list as JSON.
 * A damaged file counts as empty, and is logged.
 */
export class KeptList<T> {
  readonly #path: string
  readonly #what: string
  readonly #logger: Logger
  /** Writes happen in order. */
  #tail: Promise<void> = Promise.resolve()
  #isThere = true
  #isFailing = false
  #retry: NodeJS.Timeout | undefined

  /** `what` names the content in log lines. */
  constructor(path: string, what: string, logger: Logger) {
    this.#path = path
    this.#what = what
    this.#logger = logger
  }

  async read(): Promise<readonly T[]> {
    const text = await readFile(this.#path, 'utf8').catch(() => null)
    if (text === null) {
      this.#isThere = false
      return []
    }
    const [sum = '', json = ''] = text.split('\n')
    // The checksum proves that this is what we wrote.
    if (sum === hash('sha256', json)) return JSON.parse(json) as readonly T[]
    this.#logger.error(
      { path: this.#path },
      `${this.#what}: the file is damaged, and its contents are lost`,
    )
    return []
  }

  /** Replaces the list. Never rejects: a failure is logged once, and retried until a write succeeds. */
  write(items: readonly T[]): Promise<void> {
    if (items.length === 0) return this.clear()
    const text = encode(items)
    return this.#after(async (attempt) => {
      // A retry must not recreate a directory that was removed after the process stopped using it.
      if (attempt === 'first') await mkdir(dirname(this.#path), { recursive: true })
      await replaceFile(this.#path, text)
      this.#isThere = true
    })
  }

  /** Replaces the list at once, for a process that is exiting. Never throws. */
  writeBeforeExit(items: readonly T[]): void {
    try {
      writeFileSync(this.#path, encode(items))
    } catch (error) {
      this.#logger.error(
        { path: this.#path, reason: describeError(error) },
        `${this.#what}: not saved`,
      )
    }
  }

  /** Empties the list. */
  clear(): Promise<void> {
    return this.#after(async () => {
      if (!this.#isThere) return
      await rm(this.#path, { force: true })
      this.#isThere = false
    })
  }

  #after(work: Work, attempt: Attempt = 'first'): Promise<void> {
    this.#tail = this.#tail.then(() => this.#try(work, attempt))
    return this.#tail
  }

  async #try(work: Work, attempt: Attempt): Promise<void> {
    const path = this.#path
    clearTimeout(this.#retry)
    try {
      await work(attempt)
      if (this.#isFailing) this.#logger.info({ path }, `${this.#what}: saved again`)
      this.#isFailing = false
    } catch (error) {
      if (!this.#isFailing)
        this.#logger.error({ path, reason: describeError(error) }, `${this.#what}: not saved`)
      this.#isFailing = true
      if (hasCode(error, 'ENOENT')) return
      // `#after` never rejects. A newer write cancels the retry.
      this.#retry = setTimeout(() => void this.#after(work, 'retry'), RETRY_MS).unref()
    }
  }
}

function encode(items: readonly unknown[]): string {
  const json = JSON.stringify(items)
  return `${hash('sha256', json)}\n${json}\n`
}
