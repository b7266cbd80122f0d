// npm run release -- [--dry-run] [STEP …]: writes a release into dist/release, and publishes it. README.md beside this file lists the steps.
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join, relative } from 'node:path'
import {
  ARCHITECTURES,
  OWN_ARCHITECTURE,
  packageNames,
  type Architecture,
} from './architectures.ts'
import { MANIFEST, ROOT } from './program.ts'
import { writeRepositories } from './repositories.ts'
import { PackageError, run, showStep } from './run.ts'
import { billOfMaterials } from './sbom.ts'

type Release = {
  readonly isDry: boolean
  /** An empty folder for intermediate files. */
  readonly work: string
}

const VERSION = MANIFEST.version
const TAG = `v${VERSION}`
const IS_PRERELEASE = VERSION.includes('-')
const OUT = join(ROOT, 'dist/release')
const CHART = join(ROOT, 'deploy/kubernetes/chart')

/** `OWNER/NAME` of the repository whose workflow runs the release. Without one, the image keeps its local name. */
const REPOSITORY = process.env['GITHUB_REPOSITORY'] ?? ''
const IMAGE = REPOSITORY === '' ? 'raftway' : `ghcr.io/${REPOSITORY.toLowerCase()}`

const FILES = {
  image: `raftway-${VERSION}.oci.tar`,
  chart: `raftway-chart-${VERSION}.tgz`,
  npm: `raftway-${VERSION}.tgz`,
  sbom: `raftway-${VERSION}.cdx.json`,
}

/** In the order in which they run. */
const STEPS: Readonly<Record<string, (release: Release) => Promise<void>>> = {
  check,
  audit,
  packages,
  assemble,
  repositories,
  publish,
}
const SKIPPED_IN_DRY_RUN = new Set(['audit', 'publish'])

try {
  await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof PackageError)) throw error
  console.error(error.message)
  process.exitCode = 1
}

async function main(argv: readonly string[]): Promise<void> {
  const isDry = argv.includes('--dry-run')
  const named = argv.filter((word) => word !== '--dry-run')
  // `npm run release --dry-run`, without the dashes, passes the option only in this variable.
  if (
    process.env['npm_config_dry_run'] === 'true' ||
    named.some((word) => !Object.hasOwn(STEPS, word))
  )
    throw new PackageError(
      `usage: npm run release -- [--dry-run] [${Object.keys(STEPS).join('|')} …]`,
    )
  const work = await mkdtemp(join(tmpdir(), 'raftway-release-'))
  try {
    for (const [name, step] of Object.entries(STEPS)) {
      if (named.length > 0 && !named.includes(name)) continue
      const isSkipped = isDry && SKIPPED_IN_DRY_RUN.has(name)
      showStep(`Release ${VERSION}: ${name}${isSkipped ? ' is skipped in a dry run' : ''}`)
      if (!isSkipped) await step({ isDry, work })
    }
  } finally {
    await rm(work, { recursive: true, force: true })
  }
}

/** Requires one version everywhere. A real release must also be the tagged commit, unchanged. */
async function check({ isDry }: Release): Promise<void> {
  const expected = [
    [join(CHART, 'Chart.yaml'), `version: ${VERSION}`],
    [join(CHART, 'Chart.yaml'), `appVersion: ${VERSION}`],
    [join(CHART, 'values.yaml'), `image: raftway:${VERSION}`],
    [join(ROOT, 'CHANGELOG.md'), `## ${VERSION}`],
  ] as const
  const faults: string[] = []
  for (const [file, line] of expected) {
    const lines = (await readFile(file, 'utf8')).split('\n')
    if (!lines.includes(line)) faults.push(`${relative(ROOT, file)} needs the line "${line}"`)
  }
  const git = (...args: readonly string[]): Promise<string> => run('git', args, { cwd: ROOT })
  if (!isDry && !(await git('tag', '--points-at', 'HEAD')).split('\n').includes(TAG))
    faults.push(`this commit is not tagged ${TAG}: tag it, or use --dry-run`)
  if (!isDry && (await git('status', '--porcelain')) !== '')
    faults.push('the checkout has uncommitted changes: commit them, or use --dry-run')
  if (faults.length > 0) throw new PackageError(faults.join('\n'))
}

/** Includes development dependencies, because the console is built from some of them. */
async function audit(): Promise<void> {
  console.error(await run('npm', ['audit', '--audit-level=high'], { cwd: ROOT }))
}

/** Builds only for this machine's architecture, because other ones would have no code cache. */
async function packages(): Promise<void> {
  await run(process.execPath, [join(import.meta.dirname, 'main.ts'), 'deb', 'rpm', 'image'])
}

/** Returns the names of the packages in dist/packages. A dry run needs only those for this machine. Throws if one is missing. */
function builtPackages({ isDry }: Release): readonly ReturnType<typeof packageNames>[] {
  const architectures = isDry ? [OWN_ARCHITECTURE] : (Object.keys(ARCHITECTURES) as Architecture[])
  const built = architectures.map((architecture) => packageNames(VERSION, architecture))
  const missing = built.flatMap(Object.values).filter((name) => !existsSync(pathOf(name)))
  if (missing.length > 0)
    throw new PackageError(
      `dist/packages lacks ${missing.join(', ')}: run "npm run release -- packages" on a machine of each architecture`,
    )
  return built
}

function pathOf(name: string): string {
  return join(ROOT, 'dist/packages', name)
}

/** Combines the packages in dist/packages with the files that are the same for all architectures. */
async function assemble(release: Release): Promise<void> {
  const { work } = release
  const built = builtPackages(release)
  await rm(OUT, { recursive: true, force: true })
  await mkdir(OUT, { recursive: true })
  // GitHub renames files with a tilde, which would invalidate the list of checksums.
  for (const name of built.flatMap(({ deb, rpm }) => [deb, rpm]))
    await cp(pathOf(name), join(OUT, name.replace('~', '-')))
  await writeImage(
    built.map(({ image }) => pathOf(image)),
    work,
  )
  await writeChart(work)
  await run('npm', ['pack', '--silent', '--pack-destination', OUT], { cwd: ROOT })
  await writeFile(join(OUT, FILES.sbom), `${JSON.stringify(await billOfMaterials(), null, 2)}\n`)
  const sums: string[] = []
  for (const file of await releasedFiles()) {
    const hash = createHash('sha256').update(await readFile(file))
    sums.push(`${hash.digest('hex')}  ${basename(file)}\n`)
  }
  await writeFile(join(OUT, 'SHA256SUMS'), sums.join(''))
  for (const file of await releasedFiles()) console.log(relative(process.cwd(), file))
}

/** Adds the packages to the Apt and Yum repositories in dist/repositories. A dry run may lack the key. */
async function repositories(release: Release): Promise<void> {
  const { RELEASE_SIGNING_KEY: key = '', RELEASE_SIGNING_PASSPHRASE: passphrase = '' } = process.env
  if (key === '') {
    const remedy = 'set RELEASE_SIGNING_KEY to the output of "gpg --armor --export-secret-keys KEY"'
    if (release.isDry) return showStep(`No repositories are written. To get them, ${remedy}`)
    throw new PackageError(`the repositories cannot be signed: ${remedy}`)
  }
  const files = builtPackages(release).flatMap(({ deb, rpm }) => [deb, rpm].map(pathOf))
  const channel = IS_PRERELEASE ? 'testing' : 'stable'
  const out = join(ROOT, 'dist/repositories')
  await writeRepositories({ packages: files, channel, key, passphrase, out, work: release.work })
  console.log(relative(process.cwd(), out))
}

/** Writes one OCI archive whose index lists the image of each architecture. */
async function writeImage(archives: readonly string[], work: string): Promise<void> {
  const storage = ['--root', join(work, 'buildah'), '--runroot', join(work, 'buildah-run')]
  const manifest = (...args: readonly string[]): Promise<string> =>
    run('buildah', [...storage, '--storage-driver', 'vfs', 'manifest', ...args])
  await manifest('create', 'raftway')
  for (const archive of archives) await manifest('add', 'raftway', `oci-archive:${archive}`)
  const destination = `oci-archive:${join(OUT, FILES.image)}:raftway:${VERSION}`
  await manifest('push', '--all', '--quiet', 'raftway', destination)
}

/** Packages the chart, with the published image as its default. */
async function writeChart(work: string): Promise<void> {
  const chart = join(work, 'chart')
  await cp(CHART, chart, { recursive: true })
  const values = await readFile(join(chart, 'values.yaml'), 'utf8')
  const published = values.replace(/^(#.*\n)*image: .*$/m, `image: ${IMAGE}:${VERSION}`)
  await writeFile(join(chart, 'values.yaml'), published)
  await run('helm', ['package', chart, '--destination', OUT])
  // Helm uses the same name as npm.
  await rename(join(OUT, `raftway-${VERSION}.tgz`), join(OUT, FILES.chart))
}

/** Can run again after a failure: uploads replace earlier ones, and the GitHub release stays a draft until the end. */
async function publish({ work }: Release): Promise<void> {
  if (REPOSITORY === '')
    throw new PackageError(
      'set GITHUB_REPOSITORY to the OWNER/NAME to publish to, and run "assemble" again',
    )
  await run('sha256sum', ['--check', '--quiet', 'SHA256SUMS'], { cwd: OUT })
  const gh = (command: string, ...args: readonly string[]): Promise<string> =>
    run('gh', ['release', command, TAG, '--repo', REPOSITORY, ...args])
  if (!(await succeeds(gh('view')))) {
    const sections = (await readFile(join(ROOT, 'CHANGELOG.md'), 'utf8')).split(/^## /m)
    const notes = sections.find((section) => section.startsWith(`${VERSION}\n`)) ?? ''
    const linked = notes
      .slice(VERSION.length)
      .replaceAll(/\]\((?!https?:)/g, `](https://github.com/${REPOSITORY}/blob/${TAG}/`)
    await writeFile(join(work, 'notes.md'), linked.trim())
    await gh(
      'create',
      '--draft',
      '--verify-tag',
      '--title',
      TAG,
      '--notes-file',
      join(work, 'notes.md'),
    )
  }
  await gh('upload', '--clobber', ...(await releasedFiles()))
  const archive = `oci-archive:${join(OUT, FILES.image)}`
  for (const tag of IS_PRERELEASE ? [VERSION] : [VERSION, 'latest'])
    await run('skopeo', ['copy', '--all', archive, `docker://${IMAGE}:${tag}`])
  await run('helm', ['push', join(OUT, FILES.chart), `oci://${IMAGE}/charts`])
  // npm never accepts a version twice.
  if (!(await succeeds(run('npm', ['view', '--silent', `raftway@${VERSION}`, 'version']))))
    await run('npm', ['publish', join(OUT, FILES.npm), '--tag', IS_PRERELEASE ? 'next' : 'latest'])
  await gh('edit', '--draft=false', `--prerelease=${IS_PRERELEASE}`)
}

/** Whether a query ends without an error and prints a result. */
function succeeds(query: Promise<string>): Promise<boolean> {
  return query.then(
    (out) => out.trim() !== '',
    () => false,
  )
}

async function releasedFiles(): Promise<readonly string[]> {
  return (await readdir(OUT)).toSorted().map((name) => join(OUT, name))
}
