import { randomBytes } from 'node:crypto'
import type { ClickhouseSettings } from '../../clickhouse/settings.ts'

/** What the server `clickhouse` reports when it is ready. */
export type ServerInfo = Readonly<Record<string, string>>

/** The settings for a database that does not exist yet. */
export function newDatabase({
  url = '',
  user = '',
  password = '',
}: ServerInfo): ClickhouseSettings {
  const database = `test_${randomBytes(6).toString('hex')}`
  return {
    url,
    database,
    username: user,
    password,
    ca: null,
    engine: 'MergeTree',
    writers: 'nodes',
  }
}

/** The value of `--analytics`. */
export function urlOf({ url, username, password, database }: ClickhouseSettings): string {
  return `${url.replace('http', 'clickhouse').replace('//', `//${username}:${password}@`)}/${database}`
}

/** Runs a statement in the database, and returns its output as TSV. Throws the server's error. */
export async function sql(settings: ClickhouseSettings, statement: string): Promise<string> {
  const { url, database, username, password } = settings
  const headers = { 'x-clickhouse-user': username, 'x-clickhouse-key': password }
  const response = await fetch(`${url}/?database=${database}`, {
    method: 'POST',
    headers,
    body: statement,
  })
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return text.trim()
}
