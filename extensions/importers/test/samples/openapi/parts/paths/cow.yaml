get: { responses: { '200': { description: One } } }
