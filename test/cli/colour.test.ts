// @module-tag slow
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LAUNCHER } from '../processes/command.ts'

test('piped output has no colours, even if a build server requests them', () => {
  const manifest = join(import.meta.dirname, '../../examples/petstore.yaml')
  const env = { ...process.env, CI: 'true', FORCE_COLOR: '1' }
  const args = [LAUNCHER, 'explain', 'GET', 'http://api.example.com/pets/7', '-f', manifest]
  const text = execFileSync(process.execPath, args, { env, encoding: 'utf8' })
  expect(text).toContain('Api/petstore')
  expect(text).not.toContain('\u001b')
})
