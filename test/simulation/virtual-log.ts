import type { SegmentFile, SegmentFiles } from '#control-plane/storage/log/segment-files.ts'
import { assert } from '#shared/base/assert.ts'
import type { Random } from '#shared/base/random.ts'
import type { Life } from './life.ts'
import type { LogPlatter } from './log-platter.ts'
import type { DiskStep, DiskWeather, DiskWitness } from './virtual-disk.ts'

type Options = {
  readonly life: Life
  readonly platter: LogPlatter
  readonly weather: DiskWeather
  readonly witness: DiskWitness
  readonly random: Random
  readonly path: string
}

/** The log files as one process has them open. The weather decides delays, failures and crashes. */
export class VirtualLog implements SegmentFiles {
  readonly path: string
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
    this.path = options.path
  }

  async numbers(): Promise<readonly number[]> {
    const { numbers } = this.#options.platter
    await this.#take(0.05)
    return numbers
  }

  async open(number: number): Promise<SegmentFile> {
    await this.#take(0.05)
    return this.#file(number)
  }

  async make(number: number, bytes: number): Promise<SegmentFile> {
    const { platter, weather } = this.#options
    await this.#take(0.1)
    if (weather.isFull) {
      platter.make(number, 0)
      throw noSpace()
    }
    platter.make(number, bytes)
    await this.#take(weather.syncMsMax, weather.syncDelayMs)
    platter.syncNames()
    return this.#file(number)
  }

  async remove(number: number): Promise<void> {
    await this.#take(0.1)
    this.#options.platter.remove(number)
  }

  #file(number: number): SegmentFile {
    const { platter, weather, witness, life } = this.#options
    let isOpen = true
    const assertOpen = (): void => assert(isOpen, 'a file is used while it is open')
    const sync = async (): Promise<void> => {
      assertOpen()
      await this.#take(weather.syncMsMax, weather.syncDelayMs)
      platter.sync(number)
      witness.onLogSynced()
      await this.#step('synced')
      await this.#take(0.05)
      await this.#step('before done')
    }
    return {
      number,
      read: async () => {
        assertOpen()
        const bytes = Buffer.from(platter.written(number))
        await this.#take(0.2)
        return bytes
      },
      readNow: (at, bytes) => {
        assertOpen()
        return Buffer.from(platter.written(number).subarray(at, at + bytes))
      },
      write: async (bytes, at) => {
        assertOpen()
        await this.#take(0.1)
        await this.#step('before write')
        if (weather.isFull && at + bytes.length > platter.written(number).length) throw noSpace()
        platter.write(number, bytes, at)
        witness.onLogWritten(number, at)
        await this.#step('written')
        await sync()
      },
      sync,
      close: () => {
        isOpen = false
        return life.isOver ? never() : Promise.resolve()
      },
    }
  }

  /** Waits up to this many milliseconds. Never resolves in a process that has ended. */
  #take(msMax: number, delayMs = 0): Promise<void> {
    const { life, random } = this.#options
    const ms = random.below(Math.max(1, Math.round(msMax * 1_000))) / 1_000
    return new Promise((resolve) => {
      life.in(ms + delayMs, '', resolve)
    })
  }

  /** The machine may crash here. Then nothing else happens. */
  #step(step: DiskStep): Promise<void> {
    const { witness, life } = this.#options
    witness.onStep(step)
    return life.isOver ? never() : Promise.resolve()
  }
}

function noSpace(): Error {
  return Object.assign(new Error('no space left on device'), { code: 'ENOSPC' })
}

function never(): Promise<void> {
  return new Promise(() => {})
}
