import { chmod, cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { packageVersion, type Build } from './architectures.ts'
import { checksumsOf, DOC_DIR, ROOT } from './program.ts'
import { OPTION_FILES, OPTIONS_MODE, setUpScript, writeMachineFiles } from './machine-files.ts'
import { run } from './run.ts'

const SCRIPTS = ['postinst', 'prerm', 'postrm'] as const

/** Builds a Debian package from `tree`, which contains the program. Returns its path. */
export async function makeDeb(build: Build, tree: string): Promise<string> {
  const version = packageVersion(build.version)
  await writeMachineFiles(tree, {
    version: build.version,
    zshDir: 'usr/share/zsh/vendor-completions',
  })
  await writeFile(join(tree, DOC_DIR, 'copyright'), await copyright(join(tree, DOC_DIR)))
  const control = join(tree, 'DEBIAN')
  await mkdir(control)
  await writeFile(join(control, 'control'), controlOf(build, version))
  await writeFile(join(control, 'conffiles'), OPTION_FILES.map((file) => `${file}\n`).join(''))
  await writeFile(join(control, 'md5sums'), await checksumsOf(tree))
  await cp(join(ROOT, 'deploy/packages/debian'), control, { recursive: true })
  const postinst = await readFile(join(control, 'postinst'), 'utf8')
  await writeFile(join(control, 'postinst'), postinst.replace('#SET-UP#\n', await setUpScript()))
  await run('chmod', ['-R', 'u=rwX,go=rX', tree])
  for (const script of SCRIPTS) await chmod(join(control, script), 0o755)
  for (const file of OPTION_FILES) await chmod(join(tree, file), OPTIONS_MODE)
  const file = join(build.out, `raftway_${version}_${build.architecture}.deb`)
  await run('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z9', '--build', tree, file], {
    env: { SOURCE_DATE_EPOCH: build.epoch },
  })
  return file
}

/** Node needs libatomic1, and the C library of Debian 10 or newer. */
function controlOf({ architecture }: Build, version: string): string {
  return `Package: raftway
Version: ${version}
Architecture: ${architecture}
Maintainer: The Raftway Authors <raftway@localhost>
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
