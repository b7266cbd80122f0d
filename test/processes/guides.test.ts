// Goal: every command in the guides works as written, and prints what the guide shows. Method: one local cluster from `npm start`.
// @module-tag processes
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { blocksOf, PAGES } from '../pages.ts'
import { PageRunner } from './page-runner.ts'

describe('the commands of', () => {
  let runner: PageRunner

  beforeAll(async () => {
    runner = new PageRunner()
    await runner.ready()
  })
  afterEach(() => runner.stopServers())
  afterAll(() => runner.close())

  // The README kills a node, so it has its own cluster in walk-through.test.ts.
  const typed = PAGES.filter(
    (page) => page !== 'README.md' && blocksOf(page).some(({ mark }) => mark === 'dev'),
  )

  test.each(typed)('%s', async (page) => {
    await expect(runner.follow(page)).resolves.toBeUndefined()
  })
})
