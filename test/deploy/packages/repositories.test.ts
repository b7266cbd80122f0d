// Goal: apt and dnf accept the repositories of a release, offer upgrades from them, and refuse changed ones. Method: tiny
// packages, and the real programs with folders of their own.
// @module-tag packages
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { OWN_ARCHITECTURE, packageNames, ARCHITECTURES } from '#deploy/packages/architectures.ts'
import { writeRepositories } from '#deploy/packages/repositories.ts'
import { temporaryFolder } from '../../kit/folders.ts'
import { paste, pasteWell } from '../../processes/command.ts'
import { needs } from '../../skips/needs.ts'

describe('repositories', needs('gpg', 'apt-ftparchive', 'createrepo_c', 'rpmbuild'), () => {
  const passphrase = 'two words'
  let work = ''
  let out = ''
  let key = ''

  async function release(version: string, channel: 'stable' | 'testing'): Promise<void> {
    const { deb, rpm } = packageNames(version, OWN_ARCHITECTURE)
    const own = version.replace('-', '~')
    const control = `Package: raftway\nVersion: ${own}\nArchitecture: ${OWN_ARCHITECTURE}\nMaintainer: a <a@b>\nDescription: a\n`
    const spec = `Name: raftway\nVersion: ${own}\nRelease: 1\nSummary: a\nLicense: a\n%description\n%files\n`
    await mkdir(join(work, 'tree/DEBIAN'), { recursive: true })
    await writeFile(join(work, 'tree/DEBIAN/control'), control)
    await writeFile(join(work, 'spec'), spec)
    await pasteWell(
      `chmod -R 755 tree && dpkg-deb --build tree ${deb} && rpmbuild -bb --define "_topdir $PWD" spec`,
      work,
    )
    const packages = [join(work, deb), join(work, 'RPMS', ARCHITECTURES[OWN_ARCHITECTURE].rpm, rpm)]
    await writeRepositories({ packages, channel, key, passphrase, out, work })
  }

  beforeAll(async () => {
    work = temporaryFolder()
    out = join(work, 'repositories')
    const gpg = `gpg --homedir publisher --batch --pinentry-mode loopback --passphrase '${passphrase}'`
    key = await pasteWell(
      `trap 'gpgconf --homedir publisher --kill all' EXIT; mkdir -m 700 publisher
      ${gpg} --quick-generate-key publisher@example.com rsa2048 sign && ${gpg} --armor --export-secret-keys`,
      work,
    )
    await release('1.0.0', 'stable')
    await release('1.1.0', 'stable')
    await release('2.0.0-beta.1', 'testing')
  })

  test('apt upgrades to the newest stable release, and refuses a changed index', async () => {
    const root = join(work, 'debian')
    await pasteWell(
      `mkdir -p debian/{etc/apt/preferences.d,var/lib/dpkg,var/lib/apt/lists,var/cache/apt/archives}
      echo 'deb [signed-by=${out}/raftway.asc] copy:${out}/apt stable main' > debian/etc/apt/sources.list
      printf '%s\\n' 'Package: raftway' 'Status: install ok installed' 'Version: 1.0.0' 'Architecture: ${OWN_ARCHITECTURE}' > debian/var/lib/dpkg/status
      echo 'Dir "${root}"; APT::Sandbox::User "root";' > apt.conf`,
      work,
    )
    const apt = `APT_CONFIG=${work}/apt.conf LC_ALL=C apt-get`
    const upgrade = `${apt} update --error-on=any && ${apt} upgrade -y --download-only && ls debian/var/cache/apt/archives`
    expect(await pasteWell(upgrade, work)).toContain(`raftway_1.1.0_${OWN_ARCHITECTURE}.deb`)
    await pasteWell(`${apt} download raftway=1.0.0`, root)

    const index = join(out, 'apt/dists/stable/InRelease')
    await writeFile(index, (await readFile(index, 'utf8')).replace('Raftway', 'Another'))
    expect((await paste(`${apt} update --error-on=any`, work)).text).toContain('BADSIG')
  })

  test(
    'dnf checks both signatures, and installs the newest stable release',
    needs('root', 'dnf'),
    async () => {
      const repository = `[raftway]\nbaseurl=file://${out}/yum/stable\ngpgcheck=1\nrepo_gpgcheck=1\ngpgkey=file://${out}/raftway.asc\n`
      await writeFile(join(work, 'raftway.repo'), repository)
      const dnf = `dnf -y --installroot ${work}/fedora --releasever 1 --setopt reposdir=${work}`
      await pasteWell(`${dnf} install raftway`, work)
      expect(await pasteWell(`${dnf} list --installed`, work)).toMatch(/raftway\S+ +1\.1\.0-1/)
    },
  )

  test('a public key is refused, with the remedy', async () => {
    const given = { packages: [], channel: 'stable', passphrase, out, work } as const
    const publicKey = await readFile(join(out, 'raftway.asc'), 'utf8')
    await expect(writeRepositories({ ...given, key: publicKey })).rejects.toThrow(
      '--export-secret-keys',
    )
  })
})
