import { expect, test } from 'vitest'
import { changeIssue } from '#control-plane/node/quorum-check.ts'

function issue(voters: readonly number[], heard: readonly number[], next: readonly number[]) {
  const isHeard = (id: number) => heard.includes(id)
  return changeIssue({ voters, isHeard, nameOf: (id) => `n${id}` }, next)
}

test('a change that leaves a reachable majority is accepted', () => {
  expect(issue([1, 2, 3], [1, 2], [1, 2])).toBeNull()
  expect(issue([1, 2, 3], [1, 2, 3], [1, 3])).toBeNull()
  expect(issue([1], [1], [])).toContain('none')
})

test('a change that removes reachable voters and keeps unreachable ones is refused', () => {
  expect(issue([1, 2, 3], [1, 2], [1, 3])).toMatch(/only n1 of 2 voters.*bring n3 back/)
  expect(issue([1], [1], [1, 2])).toMatch(/only n1 of 2 voters.*bring n2 back/)
})

test('without a reachable majority every change is refused, and the error explains how to recover', () => {
  expect(issue([1, 2], [1], [1])).toMatch(/only n1 of 2 voters.*n2.*--force-new-cluster/)
})
