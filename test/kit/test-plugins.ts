// Adds the plugins in `plugins/`, with which the tests of the core need no built-in one. `test/setup.ts` loads it first for a test that imports it.
// Threads and child processes load them as an operator's plugins. See "Test the core" in test/README.md.
import { join } from 'node:path'
import { addCustomPlugins } from '#shared/registry/catalog.ts'
import code from './plugins/test-code.ts'
import document from './plugins/test-document.ts'
import guard from './plugins/test-guard.ts'
import headers from './plugins/test-headers.ts'
import key from './plugins/test-key.ts'
import limit from './plugins/test-limit.ts'
import login from './plugins/test-login.ts'
import quota from './plugins/test-quota.ts'
import reply from './plugins/test-reply.ts'
import signature from './plugins/test-signature.ts'
import token from './plugins/test-token.ts'
import wait from './plugins/test-wait.ts'

// In alphabetical order, as `--plugins` loads them.
addCustomPlugins([
  code,
  document,
  guard,
  headers,
  key,
  limit,
  login,
  quota,
  reply,
  signature,
  token,
  wait,
])
process.env['RAFTWAY_PLUGINS'] = join(import.meta.dirname, 'plugins')
