import { spawn } from 'node:child_process'
import { once } from 'node:events'

/** A failure that the user can fix. Printed without a stack trace. */
export class PackageError extends Error {
  override readonly name = 'PackageError'
}

/** Debian's packages with the programs that build ours. */
const SOURCES: Readonly<Record<string, string>> = {
  'apt-ftparchive': 'apt-utils',
  buildah: 'buildah',
  createrepo_c: 'createrepo-c',
  'dpkg-deb': 'dpkg',
  gpg: 'gnupg',
  gpgconf: 'gnupg',
  mmdebstrap: 'mmdebstrap',
  rpmbuild: 'rpm',
  rpmsign: 'rpm',
  skopeo: 'skopeo',
}

/** Announces a step on stderr, with the seconds since the start. Stdout lists only the packages. */
export function showStep(text: string): void {
  console.error(`[${process.uptime().toFixed(0).padStart(3)} s] ${text}`)
}

/** Runs a program to its end and returns its stdout. Its messages go to stderr. Throws PackageError. */
export async function run(
  program: string,
  args: readonly string[],
  options: { readonly cwd?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<string> {
  const child = spawn(program, args, {
    cwd: options.cwd,
    env: { ...process.env, ...options.env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let out = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    out += text
  })
  try {
    const [code] = (await once(child, 'close')) as [number | null]
    if (code === 0) return out
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error
    const source = SOURCES[program]
    const cure = source === undefined ? '' : `: on Debian, install the package "${source}"`
    throw new PackageError(`there is no program "${program}"${cure}`, { cause: error })
  }
  throw new PackageError(`${program} ${args.join(' ')} failed\n${out}`)
}
