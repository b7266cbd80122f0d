about: Backends for patterns of hosts, where the longest prefix wins over the closest host
targets:
  http://everywhere.internal:8080: everywhere
  http://wide.internal:8080: wide
  http://both.internal:8080: both
  http://maps.internal:8080: maps
  http://second.internal:8080: second
  http://north.internal:8080: north
  http://towns.internal:8080: towns
requests:
  - send: { url: 'https://any.example/status/now' }
    target: { name: everywhere, url: /everywhere/now }
  - send: { url: 'https://north.city.example/status/now' }
    target: { name: everywhere, url: /everywhere/now }
  - send: { url: 'https://north.city.example/maps/roads/7' }
    target: { name: wide, url: /wide/7 }
    why: the longer prefix wins, though the other host is the exact one
  - send: { url: 'https://north.city.example/maps/trees/7' }
    target: { name: maps, url: /maps/trees/7 }
  - send: { url: 'https://north.city.example/both/7' }
    target: { name: both }
  - send: { url: 'https://city.example/both/7' }
    target: { name: both }
  - send: { url: 'https://north.city.example/second/7' }
    target: { name: second, url: /second/7 }
  - send: { url: 'https://north.city.example/visit' }
    target: { name: north, url: /visit }
  - send: { url: 'https://south.city.example/visit' }
    target: { name: towns, url: /visit }
  - send: { url: 'https://city.example/visit' }
    target: none
    response: { status: 404 }
