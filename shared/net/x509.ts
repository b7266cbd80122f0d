// The library needs this polyfill while it loads. Import it only from here, so that the bundle has both in one chunk, in this order.
import 'reflect-metadata'

export * from '@peculiar/x509'
