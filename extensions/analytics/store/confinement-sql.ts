/** Statements that deny a DuckDB instance all files outside one folder, and the network. SQL cannot undo them. */
export function confinementSql(folder: string): string {
  const quoted = `'${folder.replaceAll("'", "''")}'`
  return `SET allowed_directories = [${quoted}]; SET enable_external_access = false`
}
