/**
 * The gRPC statuses in the order of their numbers, each with the HTTP status that has the same meaning. Source: google/rpc/code.proto.
 * UNIMPLEMENTED differs from it: callers get it for a method that does not exist.
 */
export const GRPC_STATUSES = [
  { name: 'OK', http: 200 },
  { name: 'CANCELLED', http: 499 },
  { name: 'UNKNOWN', http: 500 },
  { name: 'INVALID_ARGUMENT', http: 400 },
  { name: 'DEADLINE_EXCEEDED', http: 504 },
  { name: 'NOT_FOUND', http: 404 },
  { name: 'ALREADY_EXISTS', http: 409 },
  { name: 'PERMISSION_DENIED', http: 403 },
  { name: 'RESOURCE_EXHAUSTED', http: 429 },
  { name: 'FAILED_PRECONDITION', http: 400 },
  { name: 'ABORTED', http: 409 },
  { name: 'OUT_OF_RANGE', http: 400 },
  { name: 'UNIMPLEMENTED', http: 404 },
  { name: 'INTERNAL', http: 500 },
  { name: 'UNAVAILABLE', http: 503 },
  { name: 'DATA_LOSS', http: 500 },
  { name: 'UNAUTHENTICATED', http: 401 },
] as const

/** Connect's names for the gRPC statuses, by number. */
export const CONNECT_CODES: readonly string[] = GRPC_STATUSES.map(({ name }) =>
  name === 'CANCELLED' ? 'canceled' : name.toLowerCase(),
)
