import { transportSymbol, type Transport } from '@libp2p/interface'

/** A browser has no TCP, so this transport neither dials nor listens. */
export function tcp(): () => Transport {
  const none = () => {
    throw new Error('a browser has no TCP')
  }
  return () => ({
    [transportSymbol]: true,
    [Symbol.toStringTag]: 'no-tcp',
    dial: async () => none(),
    createListener: none,
    listenFilter: () => [],
    dialFilter: () => [],
  })
}
