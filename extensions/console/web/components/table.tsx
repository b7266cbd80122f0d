import type { ComponentChildren } from 'preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { setQuery, useRoute } from '../shell/router.ts'

/** Height of a row, as in components.css. All rows have the same, so that only visible ones need to exist. */
const ROW_PX = 36
/** Shorter tables show all rows, and grow with them. */
const WHOLE_ROWS_MAX = 60
/** Rows above and below the visible ones, for smooth scrolling. */
const SPARE_ROWS = 12
/**
 * The same after a jump, when the user is dragging the scrollbar and the next frame needs different rows. Shift+Tab needs two: the
 * first is hidden under the header, so the browser does not scroll to it.
 */
const SPARE_ROWS_AFTER_JUMP = 2

/** Rows that are examined to decide whether a column is mostly empty. */
const EXAMINED_ROWS_MAX = 200

export type Column<T> = {
  readonly id: string
  readonly title: string
  readonly cell: (row: T) => ComponentChildren
  /** Makes the column sortable. */
  readonly sort?: (row: T) => string | number
  /** Aligned to the right. */
  readonly isNumber?: boolean
  /** Left out on narrow screens. */
  readonly isWide?: boolean
  /**
   * When the column is hidden until the user asks for it. `empty` suits failures, which matter even in one row. Default: `mostly-empty`
   * with `isWide`, otherwise never.
   */
  readonly hideIf?: 'mostly-empty' | 'empty'
  /** Wraps instead of being cut off. Long tables cut it off anyway, because their rows have one height. */
  readonly isText?: boolean
}

export type TableProps<T> = {
  /** Name for screen readers, such as `APIs`. */
  readonly label: string
  readonly rows: readonly T[]
  readonly columns: readonly Column<T>[]
  readonly keyOf: (row: T) => string
  /** Shown instead of an empty table. */
  readonly empty: ComponentChildren
  /** URL parameter that holds the sort order. Needed if a page has several tables. */
  readonly sortParameter?: string
  /** Texts wrap however long the table is, so all rows are in the page. For lists that load in small parts. */
  readonly hasTallRows?: boolean
}

/** A sortable table. A button below it shows the columns that are hidden because few rows have a value. */
export function Table<T>(props: TableProps<T>) {
  const { rows, columns, sortParameter = 'sort' } = props
  const order = useRoute().query[sortParameter] ?? ''
  const [showsAll, setShowsAll] = useState(false)
  const [sparse, filled] = useMemo(() => {
    const found = columns.filter(
      (column) => column.id !== order.replace(/^-/, '') && isSparse(column, rows),
    )
    return [found, columns.filter((column) => !found.includes(column))] as const
  }, [rows, columns, order])
  const titles = sparse.map(({ title }) => title).join(', ')
  return (
    <>
      <Rows
        {...props}
        {...{ order, sortParameter, showsAll }}
        columns={showsAll ? columns : filled}
      />
      {sparse.length === 0 ? null : (
        <p class="table-more">
          <button type="button" class="plain" onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? 'Hide' : 'Show'} mostly empty columns
          </button>{' '}
          {titles}
        </p>
      )}
    </>
  )
}

function isSparse<T>(column: Column<T>, rows: readonly T[]): boolean {
  const { cell, isWide, hideIf = isWide === true ? 'mostly-empty' : null } = column
  if (hideIf === null || rows.length === 0) return false
  const isEmpty = (row: T): boolean => (cell(row) ?? '') === ''
  if (hideIf === 'empty') return rows.every(isEmpty)
  const stride = Math.ceil(rows.length / EXAMINED_ROWS_MAX)
  const examined = rows.filter((_, at) => at % stride === 0)
  return examined.filter(isEmpty).length > examined.length / 2
}

type RowsProps<T> = TableProps<T> & {
  readonly order: string
  readonly sortParameter: string
  readonly showsAll: boolean
}

/** Thousands of rows scroll smoothly, because only the visible ones are in the page. */
function Rows<T>(props: RowsProps<T>) {
  const { label, rows, columns, keyOf, empty, order, sortParameter, showsAll } = props
  const sorted = useMemo(() => sortRows(rows, columns, order), [rows, columns, order])
  const isWhole = props.hasTallRows === true || sorted.length <= WHOLE_ROWS_MAX
  const box = useRef<HTMLElement>(null)
  const [range, setRange] = useState({ top: 0, rows: 40, spare: SPARE_ROWS })
  useLayoutEffect(() => {
    const element = box.current
    if (element === null || isWhole) return undefined
    const measure = (): void => {
      const top = Math.floor(element.scrollTop / ROW_PX)
      const visible = Math.ceil(element.clientHeight / ROW_PX)
      setRange((old) => {
        if (old.top === top && old.rows === visible) return old
        const isJump = Math.abs(top - old.top) > SPARE_ROWS
        return { top, rows: visible, spare: isJump ? SPARE_ROWS_AFTER_JUMP : SPARE_ROWS }
      })
    }
    measure()
    element.addEventListener('scroll', measure, { passive: true })
    const observer = new ResizeObserver(measure)
    observer.observe(element)
    return () => {
      element.removeEventListener('scroll', measure)
      observer.disconnect()
    }
  }, [isWhole])
  if (rows.length === 0) return <div class="empty">{empty}</div>
  const first = isWhole ? 0 : Math.max(0, Math.min(range.top, sorted.length) - range.spare)
  const last = isWhole
    ? sorted.length
    : Math.min(sorted.length, range.top + range.rows + range.spare)
  return (
    <section
      class={isWhole ? 'table' : 'table table-long'}
      ref={box}
      aria-label={label}
      tabIndex={0}
    >
      <table class={showsAll ? 'all-columns' : ''} aria-rowcount={sorted.length + 1}>
        <thead>
          <tr>
            {columns.map((column) => (
              <HeaderCell key={column.id} {...{ column, order, sortParameter }} />
            ))}
          </tr>
        </thead>
        <tbody>
          <Gap rows={first} columns={columns.length} />
          {sorted.slice(first, last).map((row, at) => (
            <tr key={keyOf(row)} aria-rowindex={first + at + 2}>
              {columns.map((column) => (
                <td key={column.id} class={cellClass(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
          <Gap rows={sorted.length - last} columns={columns.length} />
        </tbody>
      </table>
    </section>
  )
}

/** Spacer for rows that are not rendered. */
function Gap({ rows, columns }: { readonly rows: number; readonly columns: number }) {
  if (rows <= 0) return null
  return (
    <tr class="gap" aria-hidden="true">
      <td colSpan={columns} style={{ height: `${rows * ROW_PX}px` }} />
    </tr>
  )
}

type HeaderProps<T> = {
  readonly column: Column<T>
  readonly order: string
  readonly sortParameter: string
}

function HeaderCell<T>({ column, order, sortParameter }: HeaderProps<T>) {
  const { id, title, sort } = column
  if (sort === undefined) {
    return (
      <th scope="col" class={cellClass(column)}>
        {title}
      </th>
    )
  }
  const direction = order === id ? 'ascending' : order === `-${id}` ? 'descending' : 'none'
  const next = direction === 'ascending' ? `-${id}` : id
  return (
    <th scope="col" class={cellClass(column)} aria-sort={direction}>
      <button type="button" class="sort" onClick={() => setQuery({ [sortParameter]: next })}>
        {title}
        <span aria-hidden="true">{{ ascending: ' ↑', descending: ' ↓', none: '' }[direction]}</span>
      </button>
    </th>
  )
}

function cellClass<T>({ isNumber, isWide, isText }: Column<T>): string {
  return [isNumber && 'number', isWide && 'wide', isText && 'text'].filter(Boolean).join(' ')
}

function sortRows<T>(
  rows: readonly T[],
  columns: readonly Column<T>[],
  order: string,
): readonly T[] {
  const isDescending = order.startsWith('-')
  const sort = columns.find(({ id }) => id === order.replace(/^-/, ''))?.sort
  if (sort === undefined) return rows
  const keyed = rows.map((row) => ({ row, key: sort(row) }))
  const sign = isDescending ? -1 : 1
  keyed.sort((a, b) => (a.key === b.key ? 0 : sign * (a.key < b.key ? -1 : 1)))
  return keyed.map(({ row }) => row)
}
