import { expect, expectTypeOf, test } from 'vitest'
import { apiErrorsSchema } from '#shared/definitions/api-errors.ts'
import {
  errorMessage,
  TRAFFIC_MESSAGES,
  type ErrorMessage,
  type MessageName,
  type MessageValues,
} from '#shared/base/traffic-messages.ts'

test('the name of a message begins with its code', () => {
  expect(errorMessage('NO_CONFIG')).toEqual({
    code: 'NO_CONFIG',
    message: 'the gateway has no config yet',
  })
  expect(errorMessage('BAD_REQUEST.no-host')).toEqual({
    code: 'BAD_REQUEST',
    message: 'the Host header is missing',
  })
})

test('values are inserted literally, including braces and dollar signs', () => {
  const { message } = errorMessage('BAD_REQUEST.field-name-http2', { name: '{name}$&' })
  expect(message).toBe('the field name "{name}$&" is not a lower-case token')
  expect(errorMessage('HEAD_TOO_LARGE.fields', { fieldsMax: 128 }).message).toBe(
    'the head has more than 128 fields',
  )
})

// The compiler enforces this: `npm run lint` fails otherwise.
test('only listed messages can be created, and only with their own values', () => {
  expectTypeOf<string>().not.toExtend<MessageName>()
  expectTypeOf<{ code: 'BAD_REQUEST'; message: string }>().not.toExtend<ErrorMessage>()
  expectTypeOf<MessageValues<'NO_CONFIG'>>().toEqualTypeOf<[]>()
  expectTypeOf<MessageValues<'HEAD_TOO_LARGE.fields'>>().toEqualTypeOf<
    [values: Readonly<Record<'fieldsMax', string | number>>]
  >()
  expectTypeOf<MessageValues<'NO_CONFIG' | 'HEAD_TOO_LARGE.fields'>>().toBeNever()
})

test('every message of a gateway can be replaced by an API', () => {
  const codes = Object.keys(TRAFFIC_MESSAGES).map((name) => name.split('.', 1)[0] ?? '')
  const refused = codes.filter((code) => {
    const errors = { messages: { [code]: 'no' }, statuses: { [code]: 400 } }
    return !apiErrorsSchema.safeParse(errors).success
  })
  expect(refused).toEqual([])
})
