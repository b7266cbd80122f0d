openapi: 3.2.0
info: { title: Library, version: '1' }
servers: [{ url: 'http://library.internal:3000/' }]
paths:
  /books:
    query: { responses: { '200': { description: Found } } }
    additionalOperations:
      COPY: { responses: { '201': { description: Copied } } }
  /books/{id}:cancel:
    post: { responses: { '200': { description: No longer lent } } }
  /books/{id}:
    get: { responses: { '200': { description: One } } }
    post: { responses: { '200': { description: Lent } } }
  /books/{isbn}:
    get: { responses: { '200': { description: The same } } }
    delete: { responses: { '204': { description: Gone } } }
  /books/{id}/pages:
    get: { responses: { '200': { description: All } } }
  /books/{id}/{part}:
    get: { responses: { '200': { description: A part } } }
  /shelves/{from}-{to}.{format}:
    get: { responses: { '200': { description: Some } } }
  /straße/{ort name}:
    get: { responses: { '200': { description: Odd names } } }
