import { cp, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { groupsOf, loadCommands } from '../../cli/parse/command-tree.ts'
import { manPages } from './man-pages.ts'
import { DOC_DIR, ROOT } from './program.ts'
import { run } from './run.ts'

/** Files that users may change, and that upgrades leave alone. From the root of the machine. */
export const OPTION_FILES = ['/etc/raftway/gateway.env', '/etc/raftway/server.env'] as const

/** Only root can read the options, because a token may be among them. */
export const OPTIONS_MODE = 0o600

/** Adds the system files: services, their options, man pages, completion and examples. */
export async function writeMachineFiles(
  tree: string,
  given: { readonly version: string; readonly zshDir: string },
): Promise<void> {
  const folder = async (path: string): Promise<string> => {
    await mkdir(join(tree, path), { recursive: true })
    return join(tree, path)
  }
  const [units, options] = [await folder('usr/lib/systemd/system'), await folder('etc/raftway')]
  for (const name of await readdir(join(ROOT, 'deploy/systemd'))) {
    const to = name.endsWith('.env') ? options : units
    await cp(join(ROOT, 'deploy/systemd', name), join(to, name))
  }
  const pages = await folder('usr/share/man/man1')
  const commands = await loadCommands(undefined)
  for (const [name, text] of manPages({
    commands,
    groups: groupsOf(commands),
    version: given.version,
  })) {
    await writeFile(join(pages, `${name}.gz`), await promisify(gzip)(text, { level: 9 }))
  }
  const bash = await folder('usr/share/bash-completion/completions')
  const zsh = await folder(given.zshDir)
  await writeFile(join(bash, 'raftway'), await completion('bash'))
  await writeFile(join(zsh, '_raftway'), await completion('zsh'))
  await symlink('../../../lib/raftway/examples', join(tree, DOC_DIR, 'examples'))
}

/** Shell commands that prepare a machine for the services. Scripts of packages contain them. */
export function setUpScript(): Promise<string> {
  return readFile(join(ROOT, 'deploy/packages/set-up.sh'), 'utf8')
}

function completion(shell: 'bash' | 'zsh'): Promise<string> {
  return run(process.execPath, [join(ROOT, 'bin/raftway.js'), 'completion', shell])
}
