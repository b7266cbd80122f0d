import { close, open, read } from 'node:fs'
import type { Follower } from './follower.ts'

const READ_BYTES = 131_072

type CatchUpDependencies = {
  readonly path: string
  readonly follower: Pick<Follower, 'onData'>
  /** Length of the prefix that exists only in the file. */
  readonly limit: () => number
  /** The file is open. Nothing was sent yet. */
  readonly onOpen: () => void
  /** The follower has received the whole prefix. */
  readonly onDone: () => void
  /** `isOpen`: the follower has received part of it. */
  readonly onFail: (isOpen: boolean) => void
}

/** Sends the start of a body to a late follower, from a file that is still being written. */
export class CatchUp {
  readonly #dependencies: CatchUpDependencies
  #file = -1
  #at = 0
  #isReading = false
  #isOver = false

  constructor(dependencies: CatchUpDependencies) {
    this.#dependencies = dependencies
    open(dependencies.path, (error, file) => {
      if (error === null) this.#file = file
      if (this.#isOver) this.#close()
      else if (error === null) {
        dependencies.onOpen()
        this.resume()
      } else {
        this.#isOver = true
        dependencies.onFail(false)
      }
    })
  }

  /** The follower can accept more data. */
  resume(): void {
    if (this.#isOver || this.#isReading || this.#file < 0) return
    const length = Math.min(READ_BYTES, this.#dependencies.limit() - this.#at)
    if (length === 0) {
      this.stop()
      this.#dependencies.onDone()
      return
    }
    this.#isReading = true
    read(this.#file, Buffer.allocUnsafeSlow(length), 0, length, this.#at, (error, count, bytes) => {
      this.#isReading = false
      if (this.#isOver) this.#close()
      else if (error === null && count > 0) this.#deliver(bytes, count)
      else {
        this.stop()
        this.#dependencies.onFail(true)
      }
    })
  }

  /** The follower has disconnected, or needs no more data. */
  stop(): void {
    if (this.#isOver) return
    this.#isOver = true
    if (!this.#isReading) this.#close()
  }

  #deliver(bytes: Buffer, count: number): void {
    this.#at += count
    if (this.#dependencies.follower.onData(bytes, 0, count)) this.resume()
  }

  #close(): void {
    // Nothing was written to it.
    if (this.#file >= 0) close(this.#file, () => {})
    this.#file = -1
  }
}
