// npm run package -- deb|rpm|image … [--arch amd64|arm64]: writes installable packages into dist/packages.
import '#bin/modules.ts'
import { chmod, cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { describeGroups, loadCommands } from '#cli/parse/command-tree.ts'
import {
  ARCHITECTURES,
  OWN_ARCHITECTURE,
  packageNames,
  packageVersion,
  type Architecture,
  type Build,
} from './architectures.ts'
import { computeChecksums, DOC_DIR, MANIFEST, ROOT, writeProgram } from './program.ts'
import { PackageError, run, showStep } from './run.ts'
import { manPages } from './man-pages.ts'

/** Files that users may change, and that upgrades leave alone. From the root of the machine. */
const OPTION_FILES = ['/etc/raftway/gateway.yaml', '/etc/raftway/server.yaml'] as const

/** A token may be among the options. `set-up.sh` gives each file the group of its service. */
const OPTIONS_MODE = 0o640

/** The Debian packages that the program needs: the C library, CA certificates and time zones. No shell. */
const LIBRARIES = ['base-files', 'ca-certificates', 'libatomic1', 'libc6', 'libstdc++6', 'tzdata']
const SUITE = 'bookworm'

/** Parts of those packages that nothing here reads. */
const UNUSED = ['usr/bin', 'usr/sbin', 'bin', 'sbin', 'usr/share/{man,locale,bug}', 'var', 'dev/*']

/** Every process of the image runs as this user, who owns nothing but the data. */
const USER = 65532

/** Options of every process of the image: others reach it from outside of its container. */
export const ENVIRONMENT = {
  RAFTWAY_API: '0.0.0.0:7400',
  RAFTWAY_PEER: '0.0.0.0:7401',
  RAFTWAY_STATUS: '0.0.0.0:8081',
  RAFTWAY_DATA_DIR: '/var/lib/raftway',
  RAFTWAY_ANALYTICS: 'on',
  MALLOC_ARENA_MAX: '2',
}

const SCRIPTS = ['postinst', 'prerm', 'postrm'] as const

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
  const architecture = values.arch ?? OWN_ARCHITECTURE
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

/** Builds a Debian package from `tree`, which contains the program. Returns its path. */
async function makeDeb(build: Build, tree: string): Promise<string> {
  const version = packageVersion(build.version)
  await writeMachineFiles(tree, {
    version: build.version,
    zshDir: 'usr/share/zsh/vendor-completions',
  })
  await writeFile(join(tree, DOC_DIR, 'copyright'), await copyright(join(tree, DOC_DIR)))
  const control = join(tree, 'DEBIAN')
  const sizeKib = await installedKib(tree)
  await mkdir(control)
  await writeFile(join(control, 'control'), renderControlFile(build, version, sizeKib))
  await writeFile(join(control, 'conffiles'), OPTION_FILES.map((file) => `${file}\n`).join(''))
  await writeFile(join(control, 'md5sums'), await computeChecksums(tree))
  await cp(join(ROOT, 'deploy/packages/debian'), control, { recursive: true })
  const postinst = await readFile(join(control, 'postinst'), 'utf8')
  const setUp = `${await setUpScript()}${await keepProgramScript()}`
  await writeFile(
    join(control, 'postinst'),
    postinst.replace('#SET-UP#\n', () => setUp),
  )
  await run('chmod', ['-R', 'u=rwX,go=rX', tree])
  for (const script of SCRIPTS) await chmod(join(control, script), 0o755)
  for (const file of OPTION_FILES) await chmod(join(tree, file), OPTIONS_MODE)
  const file = join(build.out, packageNames(build.version, build.architecture).deb)
  await run('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z9', '--build', tree, file], {
    env: { SOURCE_DATE_EPOCH: build.epoch },
  })
  return file
}

/** Debian Policy 5.6.20: each file and link is rounded up to whole KiB, and each folder counts as one. */
async function installedKib(tree: string): Promise<number> {
  const lines = await run('find', [tree, '-type', 'd', '-printf', '1\\n', '-o', '-printf', '%s\\n'])
  return lines.split('\n').reduce((sum, bytes) => sum + Math.ceil(Number(bytes) / 1024), 0)
}

/** Node needs libatomic1, and the C library of Debian 10 or newer. */
function renderControlFile({ architecture }: Build, version: string, sizeKib: number): string {
  return `Package: raftway
Version: ${version}
Architecture: ${architecture}
Maintainer: The Raftway Authors <raftway@localhost>
Installed-Size: ${sizeKib}
Section: net
Priority: optional
Depends: debconf (>= 0.5) | debconf-2.0, init-system-helpers, libatomic1, libc6 (>= 2.28), libstdc++6, passwd
Description: API gateway fleet that configures itself
 A small Raft cluster, the control plane, keeps your definitions. Stateless
 gateways follow it and serve the traffic. There is no database to run.
 .
 This package has a node, a gateway, the command line and the web console.
`
}

async function copyright(docs: string): Promise<string> {
  const notice = await readFile(join(docs, 'NOTICE'), 'utf8')
  const licence = await readFile(join(docs, 'LICENSE'), 'utf8')
  return `${notice}\n${licence}\nFor the licences of everything else in this package, see THIRD-PARTY-LICENSES.\n`
}

/** Builds an RPM package from `tree`, which contains the program. Returns its path. */
async function makeRpm(build: Build, tree: string): Promise<string> {
  await writeMachineFiles(tree, {
    version: build.version,
    zshDir: 'usr/share/zsh/site-functions',
  })
  await run('chmod', ['-R', 'u=rwX,go=rX', tree])
  for (const file of OPTION_FILES) await chmod(join(tree, file), OPTIONS_MODE)
  const top = join(build.work, 'rpmbuild')
  await mkdir(top)
  const version = packageVersion(build.version)
  const architecture = ARCHITECTURES[build.architecture].rpm
  const spec = join(top, 'raftway.spec')
  await writeFile(
    spec,
    renderRpmSpec({
      version,
      tree,
      setUp: await setUpScript(),
      keepProgram: await keepProgramScript(),
    }),
  )
  const options = ['--quiet', '--target', `${architecture}-linux`, '--define', `_topdir ${top}`]
  await run('rpmbuild', ['-bb', ...options, spec], { env: { SOURCE_DATE_EPOCH: build.epoch } })
  const name = packageNames(build.version, build.architecture).rpm
  await rename(join(top, 'RPMS', architecture, name), join(build.out, name))
  return join(build.out, name)
}

/** The first lines keep rpmbuild from changing the files, and from noting when and where it ran. */
function renderRpmSpec(given: {
  readonly version: string
  readonly tree: string
  readonly setUp: string
  readonly keepProgram: string
}): string {
  return `%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _buildhost localhost
%global _binary_payload w9.zstdio
%global clamp_mtime_to_source_date_epoch 1
%global use_source_date_epoch_as_buildtime 1

Name: raftway
Version: ${given.version}
Release: 1
Summary: API gateway fleet that configures itself
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libatomic, libstdc++
Requires(pre): shadow-utils
Requires(post): shadow-utils, coreutils
Requires(posttrans): coreutils

%description
A small Raft cluster, the control plane, keeps your definitions. Stateless gateways follow it and serve the traffic. This
package has a node, a gateway, the command line and the web console.

%install
cp -a ${given.tree}/. %{buildroot}/

%files
%defattr(-, root, root)
%dir /etc/raftway
${OPTION_FILES.map((file) => `%config(noreplace) %verify(not group) %attr(640, root, root) ${file}`).join('\n')}
/usr/bin/raftway
/usr/lib/raftway
/usr/lib/systemd/system/raftway-*.service
/usr/share/bash-completion/completions/raftway
%doc /usr/share/doc/raftway
/usr/share/man/man1/raftway*
/usr/share/zsh/site-functions/_raftway

%post
${given.setUp}
[ ! -d /run/systemd/system ] || systemctl daemon-reload
if [ "$1" = 1 ]; then
  echo 'To start a node: systemctl enable --now raftway-server'
  echo 'Its console is then at http://127.0.0.1:7400/console/'
  echo 'Its first admin token is then in /var/lib/raftway/admin.token. See /usr/share/doc/raftway/docs/operate/install.md'
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl --quiet disable --now raftway-gateway.service raftway-server.service || true
fi

%postun
[ "$1" != 0 ] || rm -rf /usr/lib/raftway-versions
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%posttrans
${given.keepProgram}
if [ -d /run/systemd/system ]; then
  systemctl try-restart raftway-server.service || true
  if systemctl --quiet is-active raftway-gateway.service; then
    systemctl reload raftway-gateway.service || echo "$RELOAD_FAILED" >&2
  fi
fi
`
}

/** Builds an OCI image archive from `tree`, which contains the program. Returns its path. */
async function makeImage(build: Build, tree: string): Promise<string> {
  const root = join(build.work, 'image-root')
  await writeLibraries(root, build)
  await run('cp', ['-a', `${tree}/.`, root])
  await writeAccounts(root)
  const file = join(build.out, packageNames(build.version, build.architecture).image)
  await rm(file, { force: true })
  await commit(root, file, build)
  return file
}

/** Extracts packages without running their scripts, so that it works for every architecture. */
async function writeLibraries(root: string, { architecture }: Build): Promise<void> {
  const options = ['--variant=extract', `--include=${LIBRARIES.join(',')}`, '--quiet']
  await run('mmdebstrap', [
    ...options,
    `--architectures=${architecture}`,
    '--format=directory',
    SUITE,
    root,
  ])
  const authorities = join(root, 'usr/share/ca-certificates/mozilla')
  const names = (await readdir(authorities)).toSorted()
  const texts = await Promise.all(names.map((name) => readFile(join(authorities, name), 'utf8')))
  await mkdir(join(root, 'etc/ssl/certs'), { recursive: true })
  await writeFile(join(root, 'etc/ssl/certs/ca-certificates.crt'), texts.join(''))
  await run('bash', ['-c', `cd "$1" && rm -rf ${UNUSED.join(' ')}`, 'bash', root])
  const docs = join(root, 'usr/share/doc')
  await run('find', [docs, '-type', 'f', '!', '-name', 'copyright', '-delete'])
}

async function writeAccounts(root: string): Promise<void> {
  const account = `raftway:x:${USER}:${USER}::/var/lib/raftway:/nonexistent\n`
  await writeFile(join(root, 'etc/passwd'), `root:x:0:0:root:/root:/nonexistent\n${account}`)
  await writeFile(join(root, 'etc/group'), `root:x:0:\nraftway:x:${USER}:\n`)
  await mkdir(join(root, 'var/lib/raftway'), { recursive: true })
  await run('chmod', ['-R', 'u=rwX,go=rX', root])
  await run('chown', ['-R', '0:0', root])
  await run('chown', [`${USER}:${USER}`, join(root, 'var/lib/raftway')])
  await chmod(join(root, 'var/lib/raftway'), 0o700)
  await mkdir(join(root, 'tmp'), { recursive: true })
  await chmod(join(root, 'tmp'), 0o1777)
}

/** Buildah keeps its storage in the work folder, and mounts nothing. So it also runs inside containers. */
async function commit(root: string, file: string, build: Build): Promise<void> {
  const storage = join(build.work, 'buildah')
  const places = ['--root', storage, '--runroot', join(build.work, 'buildah-run')]
  const buildah = async (...args: readonly string[]): Promise<string> => {
    const out = await run('buildah', [...places, '--storage-driver', 'vfs', ...args])
    return out.trim()
  }
  const container = await buildah('from', '--arch', build.architecture, 'scratch')
  await buildah('copy', '--quiet', container, root, '/')
  const environment = Object.entries(ENVIRONMENT).flatMap((pair) => ['--env', pair.join('=')])
  const labels = {
    title: 'raftway',
    version: build.version,
    licenses: 'Apache-2.0',
  }
  const labelled = Object.entries(labels).flatMap(([name, value]) => [
    '--label',
    `org.opencontainers.image.${name}=${value}`,
  ])
  const process = ['--user', `${USER}:${USER}`, '--workingdir', '/var/lib/raftway']
  const data = ['--volume', '/var/lib/raftway', '--arch', build.architecture, '--os', 'linux']
  const start = ['--entrypoint', '["/usr/bin/raftway"]', '--cmd', '--help']
  await buildah('config', ...environment, ...labelled, ...process, ...data, ...start, container)
  const name = `raftway:${build.version}`
  await buildah(
    'commit',
    '--quiet',
    '--disable-compression=false',
    '--timestamp',
    build.epoch,
    container,
    `oci-archive:${file}:${name}`,
  )
}

/** Adds the system files: services, their options, man pages and completion. */
async function writeMachineFiles(
  tree: string,
  given: { readonly version: string; readonly zshDir: string },
): Promise<void> {
  const folder = async (path: string): Promise<string> => {
    await mkdir(join(tree, path), { recursive: true })
    return join(tree, path)
  }
  const [units, options] = [await folder('usr/lib/systemd/system'), await folder('etc/raftway')]
  for (const name of await readdir(join(ROOT, 'deploy/systemd'))) {
    const to = name.endsWith('.yaml') ? options : units
    await cp(join(ROOT, 'deploy/systemd', name), join(to, name))
  }
  const pages = await folder('usr/share/man/man1')
  const commands = await loadCommands(undefined)
  for (const [name, text] of manPages({
    commands,
    groups: describeGroups(commands),
    version: given.version,
  })) {
    await writeFile(join(pages, `${name}.gz`), await promisify(gzip)(text, { level: 9 }))
  }
  const bash = await folder('usr/share/bash-completion/completions')
  const zsh = await folder(given.zshDir)
  await writeFile(join(bash, 'raftway'), await completion('bash'))
  await writeFile(join(zsh, '_raftway'), await completion('zsh'))
}

/** Shell commands that prepare a machine for the services. Scripts of packages contain them. */
function setUpScript(): Promise<string> {
  return readFile(join(ROOT, 'deploy/packages/set-up.sh'), 'utf8')
}

/** Shell commands that protect running processes from the next upgrade. They run when only the new version's files are left. */
function keepProgramScript(): Promise<string> {
  return readFile(join(ROOT, 'deploy/packages/keep-program.sh'), 'utf8')
}

function completion(shell: 'bash' | 'zsh'): Promise<string> {
  return run(process.execPath, [join(ROOT, 'bin/raftway.js'), 'completion', shell])
}
