import { cp, mkdir, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { ARCHITECTURES } from './architectures.ts'
import { PackageError, run } from './run.ts'

/** What `writeRepositories` needs. */
export type Repositories = {
  /** Paths of .deb and .rpm files. */
  readonly packages: readonly string[]
  /** Prereleases go to `testing`, so that `stable` never offers them. */
  readonly channel: 'stable' | 'testing'
  /** The publisher's secret OpenPGP key, as `gpg --armor --export-secret-keys` prints it. */
  readonly key: string
  /** Empty if the key has none. */
  readonly passphrase: string
  /** The folder for a web server. Packages of earlier releases in it stay available. */
  readonly out: string
  /** A folder for intermediate files. */
  readonly work: string
}

/** Options of gpg that sign with the publisher's key, without a prompt. */
type Signer = { readonly options: readonly string[]; readonly fingerprint: string }

/** Writes signed repositories into `out`: `apt/`, `yum/CHANNEL/` and the public key `raftway.asc`. Throws PackageError. */
export async function writeRepositories(given: Repositories): Promise<void> {
  // The user's own keyring is never read or changed.
  const home = join(given.work, 'gnupg')
  await mkdir(home, { mode: 0o700 })
  try {
    const signer = await importKey(given, home)
    await mkdir(given.out, { recursive: true })
    const publicKey = await run('gpg', [...signer.options, '--armor', '--export'])
    await writeFile(join(given.out, 'raftway.asc'), publicKey)
    await writeApt(given, signer)
    await writeYum(given, signer)
  } finally {
    await run('gpgconf', ['--homedir', home, '--kill', 'all'])
    await rm(home, { recursive: true })
  }
}

async function importKey({ key, passphrase }: Repositories, home: string): Promise<Signer> {
  const [keyFile, passphraseFile] = [join(home, 'key'), join(home, 'passphrase')]
  await writeFile(keyFile, key)
  await writeFile(passphraseFile, passphrase)
  const options = ['--homedir', home, '--batch', '--yes', '--quiet', '--digest-algo', 'SHA256']
  options.push('--pinentry-mode', 'loopback', '--passphrase-file', passphraseFile)
  // The check below explains a failure.
  await run('gpg', [...options, '--import', keyFile]).catch(() => {})
  const listed = await run('gpg', [...options, '--with-colons', '--list-secret-keys'])
  const [found, ...others] = listed.matchAll(/^sec:.*\nfpr:+(\w+):/gm)
  if (found?.[1] === undefined || others.length > 0)
    throw new PackageError(
      'RELEASE_SIGNING_KEY must contain exactly one secret key: set it to the output of "gpg --armor --export-secret-keys KEY"',
    )
  return { options, fingerprint: found[1] }
}

/** https://wiki.debian.org/DebianRepository/Format */
async function writeApt({ packages, channel, out }: Repositories, signer: Signer): Promise<void> {
  const cwd = join(out, 'apt')
  const [pool, suite] = [join('pool', channel), join(cwd, 'dists', channel)]
  for (const file of packages.filter((name) => name.endsWith('.deb')))
    await cp(file, join(cwd, pool, basename(file)))
  // The old Release file would be listed in the new one.
  await rm(suite, { recursive: true, force: true })
  const architectures = Object.keys(ARCHITECTURES)
  for (const architecture of architectures) {
    const folder = join(suite, 'main', `binary-${architecture}`)
    await mkdir(folder, { recursive: true })
    const index = await run('apt-ftparchive', ['--arch', architecture, 'packages', pool], { cwd })
    await writeFile(join(folder, 'Packages'), index)
  }
  const fields = {
    Origin: 'Raftway',
    Suite: channel,
    Codename: channel,
    Components: 'main',
    Architectures: architectures.join(' '),
  }
  const options = Object.entries(fields).flatMap(([name, value]) => [
    '-o',
    `APT::FTPArchive::Release::${name}=${value}`,
  ])
  const release = join(suite, 'Release')
  await writeFile(release, await run('apt-ftparchive', [...options, 'release', suite]))
  await run('gpg', [
    ...signer.options,
    '--output',
    join(suite, 'InRelease'),
    '--clearsign',
    release,
  ])
}

/** dnf checks the signature of each package (`gpgcheck`) and that of the index (`repo_gpgcheck`). */
async function writeYum({ packages, channel, out }: Repositories, signer: Signer): Promise<void> {
  const folder = join(out, 'yum', channel)
  const macros = [
    // Debian's rpm expects the name gpg2.
    '__gpg /usr/bin/gpg',
    `_gpg_name ${signer.fingerprint}`,
    `_gpg_sign_cmd_extra_args ${signer.options.map((option) => `"${option}"`).join(' ')}`,
  ].flatMap((macro) => ['--define', macro])
  for (const file of packages.filter((name) => name.endsWith('.rpm'))) {
    const copy = join(folder, basename(file))
    await cp(file, copy)
    await run('rpmsign', [...macros, '--addsign', copy])
  }
  await run('createrepo_c', ['--quiet', folder])
  const index = join(folder, 'repodata/repomd.xml')
  await run('gpg', [...signer.options, '--armor', '--detach-sign', index])
}
