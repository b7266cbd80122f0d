// npm run package -- deb|rpm|image … [--arch amd64|arm64]: writes installable packages into dist/packages.
import { mkdir, rm } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { ARCHITECTURES, type Architecture, type Build } from './architectures.ts'
import { makeDeb } from './deb.ts'
import { makeImage } from './image.ts'
import { MANIFEST, ROOT, writeProgram } from './program.ts'
import { makeRpm } from './rpm.ts'
import { PackageError, run, showStep } from './run.ts'

/** Each builds one package from a tree that contains the program, and may modify the tree. */
const FORMATS: Readonly<Record<string, (build: Build, tree: string) => Promise<string>>> = {
  deb: makeDeb,
  rpm: makeRpm,
  image: makeImage,
}

const USAGE = `npm run package -- ${Object.keys(FORMATS).join('|')} [--arch ${Object.keys(ARCHITECTURES).join('|')}]`

try {
  await main()
} catch (error) {
  if (!(error instanceof PackageError)) throw error
  console.error(error.message)
  process.exitCode = 1
}

async function main(): Promise<void> {
  const { formats, architecture } = readArguments()
  const out = join(ROOT, 'dist/packages')
  const work = join(out, `.work-${architecture}`)
  await rm(work, { recursive: true, force: true })
  await mkdir(work, { recursive: true })
  // Packages must be world-readable, regardless of the caller's umask.
  process.umask(0o022)
  const epoch = await run('git', ['log', '-1', '--format=%ct'], { cwd: ROOT })
  const build = { architecture, version: MANIFEST.version, epoch: epoch.trim(), work, out }
  try {
    await writeProgram(build, join(work, 'program'))
    const made = formats.map((format) => make(format, build))
    // The work folder must stay until all have ended, even if one fails.
    await Promise.allSettled(made)
    for (const file of await Promise.all(made)) console.log(relative(process.cwd(), file))
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

/** Builds one package from a copy of the program. Returns its path. */
async function make(format: string, build: Build): Promise<string> {
  showStep(`Building the ${format}`)
  const tree = join(build.work, format)
  await run('cp', ['-a', join(build.work, 'program'), tree])
  const file = (await FORMATS[format]?.(build, tree)) ?? ''
  showStep(`Finished the ${format}`)
  return file
}

function readArguments(): {
  readonly formats: readonly string[]
  readonly architecture: Architecture
} {
  const { values, positionals } = parsed()
  const architecture = values.arch ?? (process.arch === 'arm64' ? 'arm64' : 'amd64')
  const isKnown = positionals.every((format) => Object.hasOwn(FORMATS, format))
  if (positionals.length === 0 || !isKnown || !isArchitecture(architecture))
    throw new PackageError(`usage: ${USAGE}`)
  return { formats: [...new Set(positionals)], architecture }
}

function parsed(): { values: { arch?: string }; positionals: string[] } {
  try {
    return parseArgs({ allowPositionals: true, options: { arch: { type: 'string' } } })
  } catch (error) {
    throw new PackageError(`${String(error)}\nusage: ${USAGE}`, { cause: error })
  }
}

function isArchitecture(text: string): text is Architecture {
  return Object.hasOwn(ARCHITECTURES, text)
}
