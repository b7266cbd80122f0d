import { parseSecretHost } from 'raftway/callers'
import { defineService } from 'raftway/plugin'
import { TokenSources, type TokenSource } from './token-sources.ts'
import { GatewayTokens, WorkerTokens, type HeldToken } from './tokens.ts'

/** Fetches tokens once for all workers. */
export const service = defineService({
  inSupervisor(host) {
    const sources = new TokenSources(host.send)
    const tokens = new GatewayTokens((source) => sources.fetch(source), host)
    return {
      shared: { awsHosts: listAwsHosts(host.options['aws-hosts']) },
      calls: { token: async (source: TokenSource, held: HeldToken) => tokens.get(source, held) },
    }
  },
  inWorker: ({ steadyMs }, { call, shared }) => ({
    awsHosts: shared.awsHosts,
    tokens: new WorkerTokens((source, held) => call('token', source, held), steadyMs),
  }),
})

function listAwsHosts(option: unknown): readonly string[] {
  const hosts = typeof option === 'string' ? (option.match(/[^\s,]+/g) ?? []) : []
  const invalid = hosts.find((host) => parseSecretHost(host) === null)
  if (invalid === undefined) return hosts
  throw new Error(
    `--aws-hosts: "${invalid}" must be a host such as sqs.eu-central-1.amazonaws.com, with "*." before it for subdomains, or "http://" where there is no TLS`,
  )
}
