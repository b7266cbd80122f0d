import { GRPC_STATUSES } from '#shared/records/grpc-status.ts'

/** Formats the status of a record in its own protocol: `404`, `UNAVAILABLE`, `200 failed` or `TCP`. */
export function formatStatus(record: Readonly<Record<string, unknown>>): string {
  const { status, grpcStatus, outcome, stream } = record
  if (stream) return 'TCP'
  const name = typeof grpcStatus === 'number' ? GRPC_STATUSES[grpcStatus]?.name : undefined
  const isHidden = Number(status) < 400 && outcome !== 'ok'
  return name ?? (isHidden ? `${Number(status)} ${String(outcome)}` : String(status))
}
