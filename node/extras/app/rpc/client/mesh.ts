import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Call } from './call.ts'
import type { Methods } from './methods.ts'
import { Session, type SessionOptions } from './session.ts'
import type { CallOptions, ConnectOptions, Dial, MethodInfo, Stream } from './types.ts'
import { dialWebSocket } from './web-socket.ts'

/** What a client has besides the methods of the API. */
export interface Client {
  /** The methods that the node offers. */
  readonly methods: readonly MethodInfo[]
  /** Calls a method by its name, such as one that a newer node has. Only a method that answers a stream can be iterated. */
  call(name: string, params?: object, options?: CallOptions): Stream<unknown, unknown>
  /** Closes the connection. Open calls and streams fail. */
  close(): void
}

export type Mesh = Methods & Client

/** Connects to a node at `url` over a WebSocket. In Node, the default is the socket of the local node. */
export async function connect(options: ConnectOptions = {}): Promise<Mesh> {
  const { url, token } = options
  if (url === undefined) throw new CodedError('E_USAGE', 'a browser has no local socket, so connect() needs a url')
  const urls = [...new Set([url].flat())]
  if (urls.length === 0) throw new CodedError('E_USAGE', 'the list of urls is empty')
  if (token === undefined) throw new CodedError('E_TOKEN_NEEDED', `a token is needed to connect to ${urls.join(', ')}`)
  return openMesh(urls.map(dialWebSocket), { ...options, token })
}

/** The node names its methods, so the client needs no table of its own and works with other versions. */
export async function openMesh(dials: readonly Dial[], options: SessionOptions): Promise<Mesh> {
  const session = new Session(dials, options)
  try {
    const { methods } = await (await session.open()).ask<{ methods: MethodInfo[] }>('rpc.methods', {})
    return clientOf(session, methods)
  } catch (error) {
    session.close()
    throw error
  }
}

function clientOf(session: Session, methods: MethodInfo[]): Mesh {
  const byName = new Map(methods.map((method) => [method.name, method]))
  const call = (name: string, params: object = {}, options: CallOptions = {}) => {
    // The node answers an unknown name with its own error.
    const method = byName.get(name) ?? ({ name, kind: 'either', isWrite: !name.startsWith('rpc.') } as MethodInfo)
    return new Call(session, method, params, options).start()
  }
  return Object.assign(meshOf(methods, call), { methods, call, close: () => session.close() }) as Mesh
}

/** Returns an object that has each method under its dotted name. */
export function meshOf(
  methods: readonly MethodInfo[],
  call: (name: string, params?: object, options?: CallOptions) => unknown,
): Methods {
  const names = new Set(methods.map(({ name }) => name))
  const mesh = {}
  for (const { name } of methods) {
    let parent: object = mesh
    const words = name.split('.')
    for (const [at, word] of words.entries()) {
      const path = words.slice(0, at + 1).join('.')
      // A name such as `pins` is both a method and the parent of others.
      const value = names.has(path) ? (params?: object, options?: CallOptions) => call(path, params, options) : {}
      if (!Object.prototype.propertyIsEnumerable.call(parent, word))
        Object.defineProperty(parent, word, { value, enumerable: true, writable: true, configurable: true })
      parent = Reflect.get(parent, word)
    }
  }
  return mesh
}
