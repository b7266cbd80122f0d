/** Lower-case names of the fields that some servers read the method from, instead of the request line. */
export const METHOD_OVERRIDES = ['x-http-method-override', 'x-http-method', 'x-method-override']
