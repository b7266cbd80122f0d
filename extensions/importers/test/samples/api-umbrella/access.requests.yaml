about: Lists of addresses and pages, verified addresses, and roles with spaces in their names
targets:
  http://payroll.internal:8080: payroll
  http://widgets.internal:8080: widgets
  http://mail.internal:8080: mail
  http://strict.internal:8080: strict
requests:
  - send:
      {
        from: 198.51.100.9,
        url: 'http://api.office.example/payroll/may',
        headers: { x-api-key: clerk-key-0123456789abcdef },
      }
    target: { name: payroll, url: /may }
    response: { status: 200 }
  - send:
      {
        from: 203.0.113.7,
        url: 'http://api.office.example/payroll/may',
        headers: { x-api-key: clerk-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        from: 198.51.100.9,
        url: 'http://api.office.example/payroll/may',
        headers: { x-api-key: half-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.office.example/widgets/clock',
        headers: { referer: 'https://maps.office.example/start' },
      }
    target: { name: widgets, url: /clock }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.office.example/widgets/clock',
        headers: { referer: 'https://other.example/' },
      }
    target: none
    response: { status: 403 }
  - send: { url: 'http://api.office.example/widgets/clock' }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.office.example/mail/in',
        headers: { x-api-key: late-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.office.example/mail/in',
        headers: { x-api-key: early-key-0123456789abcdef },
      }
    target: { name: mail, url: /in }
    response: { status: 200 }
  - send:
      {
        url: 'http://api.office.example/strict/in',
        headers: { x-api-key: early-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.office.example/strict/in',
        headers: { x-api-key: half-key-0123456789abcdef },
      }
    target: { name: strict }
    response: { status: 200 }
  - send:
      {
        from: 203.0.113.7,
        url: 'http://api.office.example/mail/in',
        headers: { x-api-key: home-key-0123456789abcdef },
      }
    target: { name: mail }
    response: { status: 200 }
  - send:
      {
        from: 203.0.113.8,
        url: 'http://api.office.example/mail/in',
        headers: { x-api-key: home-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://api.office.example/mail/in',
        headers: { x-api-key: gone-key-0123456789abcdef },
      }
    target: none
    response: { status: 403 }
