import { execFile, spawn } from 'node:child_process'
import { cp, glob, mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { temporaryFolder } from '../kit/folders.ts'
import type { Mutant } from './mutant.ts'

const exec = promisify(execFile)

/** The result of running test files. */
export type Outcome =
  | { readonly type: 'passed'; readonly files: ReadonlySet<string> }
  /** A test detected the fault. */
  | { readonly type: 'failed'; readonly test: string; readonly message: string }
  /** The run failed without a failing test, which proves nothing. */
  | { readonly type: 'broken'; readonly why: string }

/** Errors that show that a mutant is invalid code rather than a logic fault. */
const NONSENSE = /^(SyntaxError|ReferenceError|TypeError: .* is not (a function|iterable))/

type Report = {
  readonly success: boolean
  readonly testResults: readonly {
    readonly name: string
    readonly message: string
    readonly assertionResults: readonly {
      readonly fullName: string
      readonly status: string
      readonly failureMessages: readonly string[]
    }[]
  }[]
}

/** A disposable copy of the tree that uses the installed packages. */
export class Workspace {
  readonly path: string

  private constructor(path: string) {
    this.path = path
  }

  /** Copies every file that git tracks or does not ignore. */
  static async make(root: string): Promise<Workspace> {
    const path = temporaryFolder()
    const listing = ['ls-files', '-co', '--exclude-standard']
    const { stdout } = await exec('git', listing, { cwd: root, maxBuffer: 64 * 1024 * 1024 })
    for (const file of new Set(stdout.split('\n').filter((name) => name !== ''))) {
      const to = join(path, file)
      await mkdir(dirname(to), { recursive: true })
      // A deleted file is still listed until the deletion is committed.
      await cp(join(root, file), to).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error
      })
    }
    for await (const folder of glob('sdk/*/generated', { cwd: root }))
      await cp(join(root, folder), join(path, folder), { recursive: true })
    await symlink(join(root, 'node_modules'), join(path, 'node_modules'))
    return new Workspace(path)
  }

  /** Applies the mutant. Resolves with a function that reverts it. */
  async applyMutant({ file, text, replacement }: Mutant): Promise<() => Promise<void>> {
    const path = join(this.path, file)
    const original = await readFile(path, 'utf8')
    // Passed as a function, because a replacement may contain `$`.
    await writeFile(
      path,
      original.replace(text, () => replacement),
    )
    return () => writeFile(path, original)
  }

  /** Runs test files until the first failure, within a time limit. */
  async test(files: readonly string[], limitMs: number): Promise<Outcome> {
    const output = join(this.path, 'mutants-report.json')
    await rm(output, { force: true })
    const reporting = ['--reporter=json', `--outputFile=${output}`, '--bail=1', '--no-color']
    const options = ['run', ...reporting, ...files]
    const vitest = join(this.path, 'node_modules', 'vitest', 'vitest.mjs')
    const end = await run(process.execPath, [vitest, ...options], { cwd: this.path, limitMs })
    if (end === null) return { type: 'broken', why: `no end within ${limitMs} ms` }
    const text = await readFile(output, 'utf8').catch(() => null)
    if (text === null) return { type: 'broken', why: `no report: ${end.slice(-500)}` }
    return judge(JSON.parse(text) as Report, this.path)
  }

  async remove(): Promise<void> {
    await rm(this.path, { recursive: true, force: true })
  }
}

function judge({ success, testResults }: Report, root: string): Outcome {
  const files = new Set<string>()
  for (const { name, assertionResults } of testResults) {
    const file = name.replace(`${root}/`, '')
    for (const { fullName, status, failureMessages } of assertionResults) {
      if (status === 'passed') files.add(file)
      if (status !== 'failed') continue
      const message = failureMessages.join('\n')
      if (NONSENSE.test(message)) return { type: 'broken', why: `${fullName}: ${message}` }
      return { type: 'failed', test: `${file} › ${fullName}`, message }
    }
  }
  if (success) return { type: 'passed', files }
  const said = testResults.map(({ message }) => message).filter((message) => message !== '')
  return { type: 'broken', why: said.join('\n') || 'the run failed, and no test did' }
}

/** Returns the output of the program, or null if it had to be killed. */
function run(
  program: string,
  args: readonly string[],
  { cwd, limitMs }: { readonly cwd: string; readonly limitMs: number },
): Promise<string | null> {
  return new Promise((resolve, reject) => {
    // Each mutant would need its own bundle.
    const env = { ...process.env, TEST_BUNDLE: 'off' }
    // Its own process group, so that its workers end with it.
    const child = spawn(program, args, {
      cwd,
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    let output = ''
    let isLate = false
    const timer = setTimeout(() => {
      isLate = true
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
    }, limitMs)
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (data: Buffer) => {
        output = `${output}${data.toString()}`.slice(-10_000)
      })
    }
    child.once('error', reject)
    child.once('close', () => {
      clearTimeout(timer)
      resolve(isLate ? null : output)
    })
  })
}
