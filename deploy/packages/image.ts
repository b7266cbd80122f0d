import { chmod, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Build } from './architectures.ts'
import { run } from './run.ts'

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
  MALLOC_ARENA_MAX: '2',
}

/** Builds an OCI image archive from `tree`, which contains the program. Returns its path. */
export async function makeImage(build: Build, tree: string): Promise<string> {
  const root = join(build.work, 'image-root')
  await writeLibraries(root, build)
  await run('cp', ['-a', `${tree}/.`, root])
  await writeAccounts(root)
  const file = join(build.out, `raftway-${build.version}-${build.architecture}.oci.tar`)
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
  const labels = { title: 'raftway', version: build.version, licenses: 'Apache-2.0' }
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
