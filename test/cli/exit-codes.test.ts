import { expect, test } from 'vitest'
import { toExitCode } from '#shared/registry/exit-codes.ts'
import { ERROR_CODES, type ErrorCode } from '#shared/base/errors.ts'

test.for([
  ['REVISION_CONFLICT', 4],
  ['MEMBER_EXISTS', 4],
  ['IDEMPOTENCY_KEY_REUSED', 4],
  ['DEFINITION_NOT_FOUND', 5],
  ['REVISION_NOT_FOUND', 5],
  ['REVISION_COMPACTED', 5],
  ['MEMBER_NOT_FOUND', 5],
  ['NO_LEADER', 6],
  ['TIMEOUT', 6],
  ['WRITE_UNCERTAIN', 6],
  ['INVALID_DEFINITION', 8],
  ['MALFORMED_BODY', 8],
  ['BODY_TOO_LARGE', 8],
  ['INTERNAL', 1],
] as const satisfies readonly (readonly [ErrorCode, number])[])(
  '%s ends with %i',
  ([code, exit]) => {
    expect(toExitCode({ code, status: ERROR_CODES[code].status })).toBe(exit)
  },
)

test('an unknown error code gets its exit code from the HTTP status', () => {
  expect(toExitCode({ code: 'FORBIDDEN', status: 403 })).toBe(7)
  expect(toExitCode({ code: 'NO_TOKEN', status: 401 })).toBe(7)
  expect(toExitCode({ code: 'TEAPOT', status: 418 })).toBe(1)
  expect(toExitCode({ code: 'UNREACHABLE', status: 0 })).toBe(6)
})

test('no error code exits with ok, usage or different', () => {
  const failures = [1, 4, 5, 6, 7, 8]
  const others = Object.entries(ERROR_CODES).filter(
    ([code, { status }]) => !failures.includes(toExitCode({ code, status })),
  )
  expect(others).toEqual([])
})
