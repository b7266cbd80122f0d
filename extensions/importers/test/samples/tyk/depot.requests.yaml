about: Versions by header and by path, tokens with a shared secret, and rewrites with conditions
targets:
  http://trucks.internal:9000: trucks
  http://trucks-new.internal:9001: newer
  http://plates.internal: plates
  http://plates-new.internal: platesnew
  http://sites.internal:82: sites
  http://phones.internal:81: phones
losses:
  - policies.json#drivers.quota_max
requests:
  - send:
      {
        url: 'http://gw.example/trucks/1',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v1,
          },
      }
    target: { name: trucks, url: /1, headers: { authorization: null } }
    response: { status: 200 }
  - send:
      {
        url: 'http://gw.example/trucks/1',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v2,
          },
      }
    target: { name: newer, url: /base/1 }
    response: { status: 200 }
  - send:
      {
        url: 'http://gw.example/trucks/1',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v3,
          },
      }
    target: none
    response: { status: 403 }
  - send:
      {
        url: 'http://gw.example/trucks/1',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
          },
      }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/trucks/1', headers: { x-api-version: v1 } }
    target: none
    response: { status: 401 }
  - send:
      {
        method: POST,
        url: 'http://gw.example/trucks/loads',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v2,
            content-type: application/json,
          },
        body: '{"tons":"x"}',
      }
    target: none
    response: { status: 400 }
  - send:
      {
        method: POST,
        url: 'http://gw.example/trucks/notes',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v2,
            content-type: application/json,
          },
        body: '{"note":"x"}',
      }
    target: { name: newer, method: POST, url: /base/notes, body: '{"text": "x"}' }
    response: { status: 200 }
  - send:
      {
        url: 'http://gw.example/trucks/weak',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiAiSFMyNTYiLCAidHlwIjogIkpXVCJ9.eyJzdWIiOiAiYWRhIn0.7Y98SgNnKIixJkvqHWd_Ix6ndJ9hd22GmbgKILCUIP0',
            x-api-version: v2,
          },
      }
    target: { name: newer, url: /base/weak }
    response: { status: 200 }
  - send: { url: 'http://gw.example/plates/v1/AB' }
    target: { name: plates, url: /v1/AB }
    response: { status: 200 }
  - send: { url: 'http://gw.example/plates/v2/AB' }
    target: { name: platesnew, url: /v2/AB }
    response: { status: 200 }
  - send: { url: 'http://gw.example/plates/v3/AB' }
    target: none
    response: { status: 403 }
  - send: { url: 'http://gw.example/sites/12/a/b' }
    target: { name: sites, url: /s/a/b }
    response: { status: 200, headers: { x-from: null } }
  - send: { url: 'http://gw.example/sites/x/a/b' }
    target: none
    response: { status: 404 }
  - send: { url: 'http://gw.example/sites/12/search?q=red' }
    target: { name: sites, url: /s/find/red }
    response: { status: 200 }
    why: the new address replaces the query, too
  - send: { url: 'http://gw.example/sites/12/map/4' }
    target: { name: sites, url: /s/maps/plain/4 }
    response: { status: 200 }
  - send: { url: 'http://gw.example/sites/12/map/4', headers: { x-device: phone7 } }
    target: { name: phones, url: /maps/4 }
    response: { status: 200 }
