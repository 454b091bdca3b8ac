import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'

/** An HTTP server on loopback that records what it gets. A test can replace `answer`. */
export class Receiver {
  readonly requests = []
  url = ''
  answer = (response, _request) => response.end('ok')
  readonly #server = createServer(async (incoming, response) => {
    const { method, url, headers } = incoming
    const request = { method, url, headers, body: await text(incoming).catch(() => '') }
    this.requests.push(request)
    this.answer(response, request)
  })

  static async open(): Promise<Receiver> {
    const receiver = new Receiver()
    await once(receiver.#server.listen(0, '127.0.0.1').unref(), 'listening')
    receiver.url = `http://127.0.0.1:${receiver.#server.address().port}`
    return receiver
  }

  at(prefix: string) {
    return this.requests.filter(({ url }) => url.startsWith(prefix))
  }

  close(): void {
    this.#server.closeAllConnections()
    this.#server.close()
  }
}
