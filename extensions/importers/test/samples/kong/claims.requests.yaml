about: Tokens name their key in any claim, or in their header
targets: { 'http://app:80': app }
requests:
  - send:
      {
        url: 'http://gw.example/kid?jwt=eyJhbGciOiJIUzI1NiIsImtpZCI6ImtleS0yIn0.eyJzdWIiOiI3In0.DnAXCCQeAKRyYj2IVSr2fIco3GHQ-emXpPrF3a38Lcs',
      }
    target: { headers: { x-consumer-username: bob } }
  - send:
      {
        url: 'http://gw.example/kid?jwt=eyJhbGciOiJIUzI1NiJ9.eyJraWQiOiJrZXktMSJ9.D1DDxfjnTkz3eoH06Wz7UEZRfEjeyAveb4vVlRZd9EE',
      }
    target: { headers: { x-consumer-username: ada } }
  - send:
      {
        url: 'http://gw.example/kid?jwt=eyJhbGciOiJIUzI1NiIsImtpZCI6ImtleS0yIn0.eyJzdWIiOiI3In0.EP_DMG59d7zNMjadRVQykau6r9N0hh0ZmbK7MHAyCLc',
      }
    response: { status: 401 }
    why: ada signs for bob
  - send:
      {
        url: 'http://gw.example/kid?jwt=eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiI3In0.g-gHk3VDwyCz31I77djlOYMooVPWzzwNmtbrp5bh060',
      }
    response: { status: 401 }
    why: the token names no key
  - send:
      {
        url: 'http://gw.example/azp?jwt=eyJhbGciOiJIUzI1NiJ9.eyJhenAiOiJrZXktMSIsImlzcyI6Imh0dHBzOi8vaWQuZXhhbXBsZSJ9.tfFo3xadPFPG99KSYhnH10kPAbH0hJjvvqIYZ2QSEY4',
      }
    target: { headers: { x-consumer-username: ada } }
  - send:
      {
        url: 'http://gw.example/azp?jwt=eyJhbGciOiJIUzI1NiJ9.eyJhenAiOiJrZXktMiJ9.1NqtLw4Tfo7JnV9bmvSQSSIgTZzkWbKykUaQ7VSHo5M',
      }
    response: { status: 401 }
    why: ada signs for bob
  - send:
      {
        url: 'http://gw.example/iss?jwt=eyJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJrZXktMiJ9.R6Cu290hFdQ0A4FiTNmLDB-nCPkVLD2JJR1CNtT8WP8',
      }
    target: { headers: { x-consumer-username: bob } }
  - send:
      {
        url: 'http://gw.example/iss?jwt=eyJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJrZXktMiJ9.t9clacKI3OUKjXYN4jolXbdr-1R7Oq_FT6N9atwUH3g',
      }
    response: { status: 401 }
    why: ada signs for bob
  - send:
      {
        url: 'http://gw.example/brief?jwt=eyJhbGciOiJIUzI1NiJ9.eyJpc3MiOiJrZXktMSIsImV4cCI6MzI1MDM2ODAwMDB9.uIiWNMLjUPWNhrjwfOPcj4m85Hlw8ERKDOt4-6Vj9hg',
      }
    response: { status: 401 }
    why: the token expires in the year 3000
  - { send: { method: OPTIONS, url: 'http://gw.example/iss' }, target: { name: app } }
