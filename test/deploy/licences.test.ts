// @module-tag slow
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listWithDependencies, readLicence } from '../../deploy/packages/licences.ts'
import { INSTALLED, ROOT } from '../../deploy/packages/program.ts'

test('every library that the packages install has a licence text', async () => {
  const folders = await listWithDependencies(
    INSTALLED.map((name) => join(ROOT, 'node_modules', name)),
  )
  const texts = await Promise.all(folders.map(readLicence))
  expect(texts.find((text) => text.includes('\n@bufbuild/protobuf '))).toMatch(
    /Apache License, Version 2\.0[^]*Google Inc\.[^]*Redistribution and use/,
  )
})
