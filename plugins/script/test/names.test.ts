import { expect, test } from 'vitest'
import { secretsInScript } from '../names.ts'

test('finds the Secrets that a script names as plain text', () => {
  const source = `
    const key = secret('a') + secret( "b" ) + secret(\`c\`) + secret('a') + secret(name) + notsecret('d')`
  expect(secretsInScript(source)).toEqual(['a', 'b', 'c'])
})
