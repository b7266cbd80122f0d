// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { pathValue, rawPathValue } from '#shared/routing/compile/template.ts'

test.each([
  ['/users/{id}', '/users/7', 'id', '7'],
  ['/users/{id}', '/%75sers/7', 'id', '7'],
  ['/caf\u00e9/{id}', '/caf%C3%A9/7', 'id', '7'],
  ['/users/{id}', '/users/a%2Fb%20c', 'id', 'a%2Fb%20c'],
  ['/users/{id}/pets/{pet}', '/users/7/pets/%61', 'pet', '%61'],
  ['/files/{rest*}', '/files/a//b%2F/', 'rest', 'a//b%2F/'],
  ['/files/{rest*}', '/files/', 'rest', ''],
  ['/files/{name}.json', '/files/a.json.json', 'name', 'a.json'],
  ['/{a}-{b}/{c}', '/%78-y-z/w', 'a', '%78-y'],
  ['/{a}-{b}/{c}', '/%78-y-z/w', 'b', 'z'],
  ['/{a}-{b}/{c}', '/%78-y-z/w', 'c', 'w'],
  ['/users/{id}', '/users/7', 'ip', null],
])('%s with %s: %s is %s', (template, path, name, expected) => {
  expect(rawPathValue(template, path, name)).toBe(expected)
})

test('any value is recovered, however the client writes the rest of the path', () => {
  const letters = fc.string({ unit: 'binary', minLength: 1, maxLength: 8 })
  fc.assert(
    fc.property(letters, letters, fc.boolean(), (id, pet, isEscaped) => {
      const given = [id, pet].map((value) => encodeURIComponent(value.toWellFormed()))
      const path = `/${isEscaped ? '%75s%65rs' : 'users'}/${given[0]}/x/${given[1]}`
      expect(pathValue('/users/{id}/x/{pet}', path, 'id')).toBe(id.toWellFormed())
      expect(pathValue('/users/{id}/x/{pet}', path, 'pet')).toBe(pet.toWellFormed())
    }),
  )
})
