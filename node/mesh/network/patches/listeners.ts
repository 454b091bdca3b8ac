import type { Libp2p, Listener, Transport } from '@libp2p/interface'

const CLOSE = Symbol('closes all listeners')
type Closable = Transport & { [CLOSE]?: () => Promise<unknown> }
type Inner = { components: { transportManager: { getTransports(): Closable[] } } }

/**
 * Wraps a transport so that its listeners always release their ports. libp2p leaves a listener open if it is closed
 * while starting, and does not wait for it if something else fails to stop.
 */
export function closable(transport: Transport): Transport {
  const listeners = new Set<Listener>()
  const createListener = transport.createListener.bind(transport)
  transport.createListener = (options) => {
    const listener = createListener(options)
    closeOnce(listener)
    listeners.add(listener)
    return listener
  }
  return Object.assign(transport, { [CLOSE]: () => Promise.all([...listeners].map((listener) => listener.close())) })
}

function closeOnce(listener: Listener): void {
  const listen = listener.listen.bind(listener)
  const close = listener.close.bind(listener)
  let listening: Promise<void> | undefined
  let closing: Promise<void> | undefined
  listener.listen = (address) => (listening = listen(address))
  listener.close = () => (closing ??= Promise.resolve(listening?.catch(() => undefined)).then(close))
}

/** Resolves when this node no longer listens, even if its stop failed. */
export async function closeListeners(libp2p: Libp2p): Promise<void> {
  const { transportManager } = (libp2p as unknown as Inner).components
  for (const transport of transportManager.getTransports()) await transport[CLOSE]?.()
}
