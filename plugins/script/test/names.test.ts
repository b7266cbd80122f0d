import { expect, test } from 'vitest'
import { secretsInScript, upstreamsInScript } from '../names.ts'

test('finds the Secrets and Upstreams that a script names as plain text', () => {
  const source = `
    // fetch('http://old/') was here
    const key = secret('a') + secret( "b" ) + secret(\`c\`) + secret('a') + secret(name) + notsecret('d')
    await fetch('http://login')
    await fetch(\`https://orders/\${id}\`, { method: 'POST' })
    await fetch("http://orders?all")
    await fetch(\`http://\${name}/\`)
    await fetch(\`http://part-\${name}/\`)`
  expect(secretsInScript(source)).toEqual(['a', 'b', 'c'])
  expect(upstreamsInScript(source)).toEqual(['login', 'orders'])
})

test.each([
  "fetch('http://orders-' + country + '/a')",
  "fetch('http://orders-'\n + country)",
  "fetch('http://orders-'.concat(country))",
])('a name that the script computes is not read in part: %s', (source) => {
  expect(upstreamsInScript(source)).toEqual([])
})
