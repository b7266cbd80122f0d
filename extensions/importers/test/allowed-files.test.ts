// Goal: an import reads no file outside its folder, and no variable, unless the command line allows it.
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let root = ''
const inRoot = (path: string): string => join(root, path)

beforeAll(async () => {
  root = temporaryFolder()
  await mkdir(inRoot('in/.git'), { recursive: true })
  await mkdir(inRoot('private'))
  for (const file of ['private/token', 'in/.git/config']) await writeFile(inRoot(file), 'hunter2')
  await writeFile(inRoot('private/more.conf'), 'return 200 hunter2;')
  await symlink('../private', inRoot('in/link'))
})

test('an import reads other files only below its folder, or that of --allow-files', async () => {
  const file = inRoot('in/nginx.conf')
  for (const name of [inRoot('private/more.conf'), '../private/*.conf', 'link/more.conf']) {
    await writeFile(file, `server { listen 80; location / { include ${name}; } }`)
    const { out, said } = await raftway(['import', 'nginx', file, '--partial'])
    expect(out + said).not.toContain('hunter2')
    expect(said).toMatch(/--allow-files/)
    expect(said).toMatch(/: lost: /)
  }
  const allowed = await raftway(['import', 'nginx', file, '--allow-files', inRoot('private')])
  expect(allowed.out).toContain('hunter2')
})

const proxy = { listen_path: '/a/', target_url: 'http://${RAFTWAY_TOKEN}.test' }
test.each([
  [
    'kong',
    'kong.yml',
    '_format_version: "3.0"\nservices: [{name: a, url: "http://$RAFTWAY_TOKEN.test", routes: [{paths: [/a]}]}]',
  ],
  [
    'nginx',
    'site.conf',
    'server { listen 80; location / { proxy_pass http://${RAFTWAY_TOKEN}.test; } }',
  ],
  [
    'tyk',
    'tyk.json',
    JSON.stringify({ name: 'a', api_id: 'a', active: true, use_keyless: true, proxy }),
  ],
])('an import from %s reads only the variables of --allow-env', async (source, name, text) => {
  await writeFile(inRoot(name), text)
  const env = { RAFTWAY_TOKEN: 'hunter2' }
  const line = ['import', source, inRoot(name), '--partial']
  const { out, said } = await raftway(line, { env })
  expect(out + said).not.toContain('hunter2')
  expect(said).toContain('--allow-env RAFTWAY_TOKEN')
  expect((await raftway([...line, '--allow-env', 'RAFTWAY_TOKEN'], { env })).out).toContain(
    'hunter2.test',
  )
})
