// Goal: a newcomer can paste the README and then the quick start, and overwrites nothing that `npm start` has created.
// @module-tag processes
import { expect, onTestFinished, test } from 'vitest'
import { PageRunner } from './page-runner.ts'

for (const { flags, tags } of [
  { flags: [], tags: [] },
  { flags: ['--demo'], tags: ['smoke'] },
]) {
  test(
    `the README and the quick start work after ${['npm start', ...flags].join(' ')}`,
    { tags },
    async () => {
      const runner = new PageRunner(flags)
      onTestFinished(() => runner.close())
      await runner.ready()
      const before = await readDefinitions(runner)
      await runner.follow('README.md')
      await runner.follow('docs/quick-start.md')
      expect(before.length).toBeGreaterThan(0)
      expect(await readDefinitions(runner)).toEqual(expect.arrayContaining(before))
    },
  )
}

test('the guides to sidecars and to the service mesh work after the README, next to the demo', async () => {
  const runner = new PageRunner(['--demo'])
  onTestFinished(() => runner.close())
  await runner.ready()
  await runner.follow('README.md')
  await runner.follow('docs/guides/sidecars.md')
  const before = await readDefinitions(runner)
  await runner.follow('docs/guides/service-mesh.md')
  expect(await readDefinitions(runner)).toEqual(expect.arrayContaining(before))
})

async function readDefinitions(runner: PageRunner): Promise<unknown[]> {
  const response = await fetch(runner.withPorts('http://127.0.0.1:7400/v1/config'))
  return ((await response.json()) as { definitions: unknown[] }).definitions
}
