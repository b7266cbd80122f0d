import { once } from 'node:events'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { request } from 'undici'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createConsoleServer } from '../console-files.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

let dir = ''
let server: Server

beforeEach(async () => {
  dir = temporaryFolder()
  await writeFile(join(dir, 'index.html'), 'page')
  await writeFile(join(dir, 'old.js'), 'old')
  const serve = createConsoleServer({ otherNodes: () => [] }, dir)
  server = createServer((incoming, response) => void serve(incoming, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
})

afterEach(async () => {
  server.close()
})

async function get(name: string): Promise<readonly [number, string]> {
  const { port } = server.address() as AddressInfo
  const headers = { 'accept-encoding': 'br, gzip' }
  const response = await request(`http://127.0.0.1:${port}/console/${name}`, { headers })
  return [response.statusCode, await response.body.text()]
}

test('after a new build, a running node serves the new files and 404 for the old ones', async () => {
  expect(await get('old.js')).toEqual([200, 'old'])
  await rm(join(dir, 'old.js'))
  await writeFile(join(dir, 'new.js'), 'new')
  expect(await get('old.js')).toEqual([404, expect.stringContaining('no such file')])
  expect(await get('new.js')).toEqual([200, 'new'])
})

test('the page explains how to build the console if the build was deleted', async () => {
  expect(await get('')).toEqual([200, 'page'])
  await rm(dir, { recursive: true })
  expect(await get('')).toEqual([503, expect.stringContaining('npm ci')])
})

test('a file that cannot be read gets 500', async () => {
  await mkdir(join(dir, 'folder.js'))
  expect(await get('folder.js')).toEqual([500, expect.stringContaining('cannot read')])
})

test('a name that is too long for the file system gets 404', async () => {
  expect(await get(`${'a'.repeat(300)}.js`)).toEqual([404, expect.any(String)])
})
