// The seed of tests with random cases. CI always tries the same cases, so that a commit passes or fails by what it
// changes. Every other run tries new ones. `SEED=N` repeats a run; a failing test prints its seed.
import { randomInt } from 'node:crypto'
import { configureGlobal } from 'fast-check'

const { SEED: given, CI } = process.env

/** A whole number below 2^31. `setup.ts` loads this file before each test file, so fast-check uses it too. */
export const SEED = Number(given ?? (CI === 'true' ? 1 : randomInt(2 ** 31)))

configureGlobal({ seed: SEED })
