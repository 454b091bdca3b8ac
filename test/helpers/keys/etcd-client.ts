import { readFile } from 'node:fs/promises'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { connect } from 'node:http2'
import { request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { FrameReader } from '../../../node/extras/state/etcd/frames.ts'
import { METHODS } from '../../../node/extras/state/etcd/messages.ts'

/** The address and the owner's token of the node in a directory. */
export async function endpointOf(directory: string) {
  const read = async (file) => (await readFile(join(directory, file), 'utf8')).trim()
  return { url: await read('api'), token: await read('api.token') }
}

/** A small gRPC client for etcd and for us. A failed call rejects with an error that has `status`. */
export class EtcdClient {
  readonly session
  readonly #metadata

  constructor(url: string, metadata = {}, options = {}) {
    // Each call is told of a failure, too.
    this.session = connect(url, { maxSessionMemory: 1024, ...options }).on('error', () => undefined)
    this.#metadata = metadata
  }

  static async of(directory: string): Promise<EtcdClient> {
    const { url, token } = await endpointOf(directory)
    return new EtcdClient(url, { token })
  }

  call(name: string, request = {}, metadata = {}) {
    return this.callWithBytes(name, METHODS[name].request.frame(request), metadata)
  }

  callWithBytes(name: string, bytes: Uint8Array, metadata = {}): Promise<any> {
    return new Promise((resolve, reject) => {
      let answer
      const onEnd = (error) => (error ? reject(error) : resolve(answer))
      this.#open(name, metadata, (message) => (answer = message), onEnd).end(bytes)
    })
  }

  /** Opens a stream. Its messages collect in `received`, unless `onMessage` takes them. */
  stream(name: string, metadata = {}, onMessage?) {
    const received = []
    const ended = Promise.withResolvers<any>()
    let changed = Promise.withResolvers<void>()
    const collect = (message) => {
      received.push(message)
      changed.resolve()
      changed = Promise.withResolvers()
    }
    const http = this.#open(name, metadata, onMessage ?? collect, ended.resolve)
    const until = async (find) => {
      while (!find(received)) {
        const isOpen = await Promise.race([changed.promise.then(() => true), ended.promise.then(() => false)])
        if (!isOpen && !find(received)) throw (await ended.promise) ?? new Error('the stream has ended')
      }
    }
    return {
      http,
      received,
      /** Resolves to the error, or to undefined. */
      ended: ended.promise,
      until,
      send: (request) => void http.write(METHODS[name].request.frame(request)),
      next: () => until(() => received.length > 0).then(() => received.shift()),
    }
  }

  close(): void {
    this.session.destroy()
  }

  #open(name, metadata, onMessage, onEnd) {
    const { service, response } = METHODS[name]
    const head = { ':method': 'POST', ':path': `/${service}/${name}`, 'content-type': 'application/grpc' }
    const stream = this.session.request({ ...head, te: 'trailers', ...this.#metadata, ...metadata })
    const frames = new FrameReader(2 ** 30)
    let last = {}
    for (const event of ['response', 'trailers']) stream.on(event, (headers) => (last = headers))
    stream.on('data', (chunk) => frames.read(chunk).forEach((bytes) => onMessage(response.decode(bytes, Infinity))))
    stream.on('error', () => undefined)
    stream.on('end', () => stream.end())
    return stream.on('close', () => {
      const status = Number(last['grpc-status'] ?? 14)
      const error = () => new Error(decodeURIComponent(last['grpc-message'] ?? 'the stream broke off'))
      onEnd(status === 0 ? undefined : Object.assign(error(), { status }))
    })
  }
}

/** The files that `kairos token create --certificate` has written, as options of a TLS client. */
export async function certificateIn(directory: string) {
  const read = (file) => readFile(join(directory, file), 'utf8')
  return { ca: await read('ca.crt'), cert: await read('client.crt'), key: await read('client.key') }
}

/** Sends a request on a connection of its own. It is a POST if it has a body, which is JSON unless it is a string. */
export function openRequest(url: string, { body = undefined, ...options }: any = {}): Promise<IncomingMessage> {
  const send = url.startsWith('https:') ? httpsRequest : httpRequest
  return new Promise((resolve, reject) => {
    send(url, { method: body === undefined ? 'GET' : 'POST', agent: false, ...options }, resolve)
      .on('error', reject)
      .end(typeof body === 'object' ? JSON.stringify(body) : body)
  })
}

export async function requestJson(url: string, options = {}): Promise<any> {
  const response = await openRequest(url, options)
  return { status: response.statusCode, body: await json(response) }
}

/** Reads an answer that has one JSON object on each line. */
export async function* linesOf(response: IncomingMessage): AsyncGenerator<any> {
  for await (const line of createInterface({ input: response })) yield JSON.parse(line)
}
