get: { responses: { '200': { description: All } } }
components:
  one: { $ref: 'cow.yaml' }
