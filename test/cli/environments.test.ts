// Goal: the values of an environment reach only its own cluster.
// @module-tag slow
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { writeContexts } from '#cli/contexts/context-file.ts'
import { temporaryFolder } from '../kit/folders.ts'
import { startTarget } from '../gateway/support/target.ts'
import { raftway } from './terminal.ts'

test('a command uses the cluster of its environment, and sends nothing to another one', async () => {
  const start = async () => {
    const started = await startTarget((_, response) => response.writeHead(404).end())
    onTestFinished(() => started.close())
    return started
  }
  const [staging, production] = [await start(), await start()]
  const [cwd, before] = [temporaryFolder(), process.cwd()]
  process.chdir(cwd)
  onTestFinished(() => process.chdir(before))
  const env = { RAFTWAY_CONFIG_DIR: temporaryFolder() }
  const run = async (line: string, more = {}): Promise<string> => {
    const { exit, said } = await raftway(line.split(' '), { cwd, env: { ...env, ...more } })
    return `${exit} ${said}`
  }
  const contexts = [{ name: 'production', control: production.url }]
  await writeContexts(env, { current: 'production', contexts })
  await run('init')
  expect(await run('validate -f definitions -e staging')).toBe('0 ')
  expect(await run('validate -f definitions -e stage')).toMatch(/^2 .*one of production, staging/)
  expect(await run('apply -f definitions -e staging')).toMatch(/^2 .*login URL --name staging/)

  contexts.push({ name: 'staging', control: staging.url })
  await writeContexts(env, { current: 'production', contexts })
  const refusal = /^4 the environment "staging" is for/
  for (const flags of [
    '-e staging --context production',
    `-e staging --control ${staging.url},${production.url}`,
    '--variables environments/staging.env',
    '-e production --variables environments/staging.env',
  ])
    for (const command of ['apply', 'diff'])
      expect(await run(`${command} -f definitions ${flags}`)).toMatch(refusal)
  const pipeline = { RAFTWAY_CONTROL: production.url, RAFTWAY_CONFIG_DIR: temporaryFolder() }
  appendFileSync(join(cwd, 'environments/staging.env'), `RAFTWAY_CONTROL=${staging.url}\n`)
  expect(await run('apply -f definitions -e staging', pipeline)).toMatch(refusal)
  const toStore = `apply -f definitions -e staging --prune --to etcd://${production.authority}/x`
  expect(await run(toStore)).toMatch(/^2 .*has no store/)
  appendFileSync(
    join(cwd, 'environments/staging.env'),
    `RAFTWAY_TO=etcd://${staging.authority}/x\n`,
  )
  expect(await run(toStore)).toMatch(/^4 these variables are for/)
  expect([staging.requests.length, production.requests.length]).toEqual([0, 0])

  await run('apply -f definitions -e staging')
  await run('apply -f definitions -e staging', { ...pipeline, RAFTWAY_CONTROL: staging.url })
  expect([staging.requests.length, production.requests.length]).toEqual([2, 0])
})
