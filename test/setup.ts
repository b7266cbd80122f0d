// Vitest runs this before each test file.
import './seed.ts'

// vitest.config.ts sets this for the tests' own processes. Nodes and gateways must allocate as they do in production.
delete process.env['GLIBC_TUNABLES']
