import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { Table, type Column } from '../components/table.tsx'
import { href } from '../shell/router.ts'

const COLUMNS: readonly Column<AccessRule>[] = [
  { id: 'api', title: 'API', cell: ({ api }) => <a href={href(['apis', api])}>{api}</a> },
  {
    id: 'routes',
    title: 'Routes',
    cell: ({ routes }) => routes?.join(', ') ?? 'All',
    isText: true,
  },
  {
    id: 'methods',
    title: 'Methods',
    cell: ({ methods }) => methods?.join(', ') ?? 'All',
    isText: true,
  },
]

/** The APIs, routes and methods that access rules allow. */
export function AccessRules({ rules }: { readonly rules: readonly AccessRule[] }) {
  const rows = [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()]
  return (
    <Table
      label="Access"
      rows={rows}
      columns={COLUMNS}
      keyOf={(rule) => JSON.stringify(rule)}
      empty="No API."
    />
  )
}
