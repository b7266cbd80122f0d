import type { Request, Response } from 'express'
import type { IncomingHttpHeaders } from 'node:http'
import type { FastRequest, RemoteSocket } from './fast-path/request.ts'
import type { FastResponse } from './fast-path/response.ts'

/** A request in either form: the part that calls may use. */
export type ApiRequest = Request | FastRequest

/** The response in either form. */
export type ApiResponse = Response | FastResponse

/** The parts of a request that identify the caller and the call. */
export type RequestHead = {
  readonly method?: string | undefined
  readonly url?: string | undefined
  readonly headers: IncomingHttpHeaders
  readonly socket: RemoteSocket
}
