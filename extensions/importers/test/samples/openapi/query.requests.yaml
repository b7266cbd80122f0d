about: New methods of OpenAPI 3.2, paths that differ only a little, and two that do not
targets:
  http://library.internal:3000: library
losses:
  - paths./books/{isbn}
requests:
  - send: { method: QUERY, url: 'http://gateway.example/books', body: tea }
    target: { name: library, method: QUERY, url: /books, body: tea }
    response: { status: 200 }
  - send: { method: COPY, url: 'http://gateway.example/books' }
    target: { name: library, method: COPY, url: /books }
    response: { status: 200 }
  - send: { url: 'http://gateway.example/books' }
    target: none
    response: { status: 404 }
  - send: { method: POST, url: 'http://gateway.example/books/7:cancel' }
    target: { url: '/books/7:cancel' }
    response: { status: 200 }
  - send: { method: DELETE, url: 'http://gateway.example/books/7' }
    target: { method: DELETE, url: /books/7 }
    response: { status: 200 }
    why: the document has the same path before, but without this method
  - send: { url: 'http://gateway.example/books/7/cover' }
    target: { url: /books/7/cover }
    response: { status: 200 }
  - send: { url: 'http://gateway.example/shelves/a-b.csv' }
    target: { url: /shelves/a-b.csv }
    response: { status: 200 }
  - send: { url: 'http://gateway.example/shelves/a.csv' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://gateway.example/straße/am%20See' }
    target: { url: '/stra%C3%9Fe/am%20See' }
    response: { status: 200 }
