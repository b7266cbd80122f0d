import { Agent, MockAgent } from 'undici'
import { vi } from 'vitest'
import { raftway } from '#test/cli/terminal.ts'
import { runRequests, type Difference } from './run-requests.ts'
import { readRequestFile, type Sample } from './sample.ts'

/**
 * Imports a sample by `raftway import`, and sends its requests to a gateway with the result. Returns what went wrong as readable text,
 * or an empty string.
 */
export async function runSample(sample: Sample): Promise<string> {
  const file = readRequestFile(sample.requestFile)
  const { exit, out, said } = await importSample(sample, file)
  const messages = said === '' ? '' : `\nIt said:\n${said}`
  if (exit !== 0) return `${sample.path}: the import ended with exit code ${exit}.${messages}`
  const reported = new Set(said.split('\n').map(placeOf))
  const missing = file.losses.filter((place) => !reported.has(place))
  const differences = await runRequests(out, file)
  if (missing.length + differences.length === 0) return ''
  return [
    ...missing.map((place) => `${sample.path}: the import must report ${place}`),
    ...differences.map((difference) => describeDifference(sample, difference)),
    `${messages}\nIt printed:\n${out}`,
  ].join('\n')
}

async function importSample(
  { source, path }: Sample,
  { env, losses, documents }: ReturnType<typeof readRequestFile>,
): ReturnType<typeof raftway> {
  const network = new MockAgent()
  network.disableNetConnect()
  for (const [url, text] of Object.entries(documents)) {
    const { origin, pathname, search } = new URL(url)
    network
      .get(origin)
      .intercept({ path: pathname + search })
      .reply(200, text)
  }
  const dispatch = vi
    .spyOn(Agent.prototype, 'dispatch')
    .mockImplementation((call, handler) => network.get(String(call.origin)).dispatch(call, handler))
  try {
    const partial = losses.length > 0 ? ['--partial'] : []
    return await raftway(
      ['import', source, path, ...partial, '--allow-env', Object.keys(env).join()],
      {
        env,
      },
    )
  } finally {
    dispatch.mockRestore()
  }
}

/** Returns the location of a line such as `PLACE: lost: TEXT`. */
function placeOf(line: string): string | undefined {
  return /^(.+?): (?:lost|changed): /.exec(line)?.[1]
}

function describeDifference(
  { source, requestFile }: Sample,
  { request, send, path, expected, actual, why }: Difference,
): string {
  const reason = why === undefined ? '' : ` (${why})`
  const place = `${source}: ${requestFile}: request ${request}: ${send}`
  return `${place}: ${path}: expected ${JSON.stringify(expected)}, got ${JSON.stringify(actual)}${reason}`
}
