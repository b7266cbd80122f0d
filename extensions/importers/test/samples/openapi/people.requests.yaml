about: A good token passes, and the target reads who calls where Google's gateway told it
targets: { https://people-run.example: people }
documents:
  https://id.example/keys: '{"keys":[{"kty":"EC","x":"ERGTzWs1YlsM3fyul2EMA29piax2ZqIFFLGxGiSMQfU","y":"Cz-qnkIdzSHIJ4o0UQfrVfg0EMBlXcw9TNS0_vzSDMg","crv":"P-256","kid":"k","use":"sig","alg":"ES256"}]}'
requests:
  - send:
      {
        url: 'http://people.example/me',
        headers:
          {
            authorization: 'Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ.-67WCnBE812bBTSDHf9kcGuK_J6Ki0jnFHChdLmtj2ISZSWf3KKH7DCL8809RWI6jO5DthUyB90FPu2SD9BHbA',
            x-endpoint-api-userinfo: forged,
          },
      }
    target:
      name: people
      url: /me
      headers:
        authorization: 'Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ.-67WCnBE812bBTSDHf9kcGuK_J6Ki0jnFHChdLmtj2ISZSWf3KKH7DCL8809RWI6jO5DthUyB90FPu2SD9BHbA'
        x-forwarded-authorization: 'Bearer eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ.-67WCnBE812bBTSDHf9kcGuK_J6Ki0jnFHChdLmtj2ISZSWf3KKH7DCL8809RWI6jO5DthUyB90FPu2SD9BHbA'
        x-endpoint-api-userinfo: eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ
        x-apigateway-api-userinfo: eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ
    response: { status: 200 }
  - send:
      {
        url: 'http://people.example/me?access_token=eyJhbGciOiJFUzI1NiIsImtpZCI6ImsifQ.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ.-67WCnBE812bBTSDHf9kcGuK_J6Ki0jnFHChdLmtj2ISZSWf3KKH7DCL8809RWI6jO5DthUyB90FPu2SD9BHbA',
      }
    target:
      {
        name: people,
        headers:
          {
            x-endpoint-api-userinfo: eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJzaG9wIiwic3ViIjoiYWRhIiwiZXhwIjo0MTAyNDQ0ODAwfQ,
          },
      }
    response: { status: 200 }
    why: Google's gateway also finds tokens there
  - send: { url: 'http://people.example/open', headers: { x-endpoint-api-userinfo: forged } }
    target: { name: people, headers: { x-endpoint-api-userinfo: null } }
    response: { status: 200 }
    why: clients must not pass as somebody else
