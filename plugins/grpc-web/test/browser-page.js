// Runs in Chromium: calls test.Echo with the real clients. browser.real.test.ts bundles it with them.
import { create, createFileRegistry } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, file_google_protobuf_wrappers } from '@bufbuild/protobuf/wkt'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport, createGrpcWebTransport } from '@connectrpc/connect-web'
import google from 'grpc-web'

const types = {
  inputType: '.google.protobuf.StringValue',
  outputType: '.google.protobuf.StringValue',
}
const file = create(FileDescriptorProtoSchema, {
  name: 'echo.proto',
  package: 'test',
  syntax: 'proto3',
  dependency: ['google/protobuf/wrappers.proto'],
  service: [
    {
      name: 'Echo',
      method: [
        { name: 'Say', ...types },
        { name: 'Get', ...types, options: { idempotencyLevel: 1 } },
        { name: 'Spread', ...types, serverStreaming: true },
      ],
    },
  ],
})
const ECHO = createFileRegistry(file, () => file_google_protobuf_wrappers).getService('test.Echo')

async function withConnect(transport, { method, text, headers }) {
  const messages = []
  try {
    const result = createClient(ECHO, transport)[method.toLowerCase()]({ value: text }, { headers })
    for await (const { value } of method === 'Spread' ? result : [result]) messages.push(value)
    return { messages, code: 0, message: '' }
  } catch (error) {
    return { messages, code: error.code, message: error.rawMessage }
  }
}

function withGoogle(format, { url, method, text, headers }) {
  const descriptor = new google.MethodDescriptor(
    `/test.Echo/${method}`,
    method === 'Spread' ? 'server_streaming' : 'unary',
    Object,
    Object,
    (value) => Uint8Array.of(10, value.length, ...new TextEncoder().encode(value)),
    (bytes) => ({ value: new TextDecoder().decode(bytes.subarray(2)) }),
  )
  const client = new google.GrpcWebClientBase({ format })
  const args = [`${url}/test.Echo/${method}`, text, headers, descriptor]
  const messages = []
  return new Promise((resolve) => {
    const end = (error) =>
      resolve({ messages, code: error?.code ?? 0, message: error?.message ?? '' })
    if (method === 'Spread') {
      const stream = client.serverStreaming(...args)
      stream
        .on('data', ({ value }) => messages.push(value))
        .on('error', end)
        .on('end', end)
      return
    }
    client.rpcCall(...args, (error, response) => {
      if (response) messages.push(response.value)
      end(error)
    })
  })
}

globalThis.callEcho = (client, call) => {
  if (client.startsWith('google-')) return withGoogle(client.slice('google-'.length), call)
  const transportOf = client === 'connect' ? createConnectTransport : createGrpcWebTransport
  return withConnect(transportOf({ baseUrl: call.url, useHttpGet: true }), call)
}
