import { execFile } from 'node:child_process'
import { mkdir, rm, statfs, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)
const BALLAST = 'ballast'

/** A small disk in memory that a test can fill and empty while it is in use. */
export class SmallDisk {
  readonly path: string

  private constructor(path: string) {
    this.path = path
  }

  static async mount(path: string, megabytes: number): Promise<SmallDisk> {
    await mkdir(path, { recursive: true })
    await run('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'raftway-chaos', path])
    return new SmallDisk(path)
  }

  /** Leaves at most `leftBytes` free. */
  async fill(leftBytes: number): Promise<void> {
    const { bavail, bsize } = await statfs(this.path)
    const bytes = Math.max(0, bavail * bsize - leftBytes)
    try {
      await writeFile(join(this.path, BALLAST), Buffer.alloc(bytes))
    } catch (error) {
      // The process on the disk filled it first.
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error
    }
  }

  async empty(): Promise<void> {
    await rm(join(this.path, BALLAST), { force: true })
  }

  /** No process may be using it. */
  async unmount(): Promise<void> {
    await run('umount', [this.path])
    await rm(this.path, { recursive: true, force: true })
  }
}
