import type { Socket } from 'node:net'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { LineSplitter } from '../../../base/text/lines.ts'
import { MAX_MESSAGE_BYTES } from './limits.ts'
import { Link, type Receiver } from './link.ts'
import { errorText } from './rpc-messages.ts'

const JOINED_CHARS = 16_384

/** Carries JSON-RPC on a Unix socket, with one message on each line. */
export function serveLines(socket: Socket, open: (link: Link) => Receiver): void {
  // The lines of one tick are joined, because a write to a stream costs more than a short line.
  let unwritten = ''
  const flush = (): void => {
    if (unwritten !== '' && socket.writable) socket.write(unwritten)
    unwritten = ''
  }
  const link = new Link(socket, {
    write(text) {
      if (unwritten === '') process.nextTick(flush)
      unwritten += `${text}\n`
      if (unwritten.length >= JOINED_CHARS) flush()
    },
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    close(reason) {
      flush()
      if (reason !== undefined && socket.writable) socket.write(`${errorText(null, reason)}\n`)
      socket.destroySoon()
    },
  })
  const splitter = new LineSplitter(MAX_MESSAGE_BYTES)
  const onLine = (bytes: Buffer): void => {
    if (link.isClosed) return
    if (bytes.length > MAX_MESSAGE_BYTES)
      return link.close(new CodedError('E_BODY_TOO_LARGE', `a message is over the limit of ${MAX_MESSAGE_BYTES} bytes`))
    const line = bytes.toString()
    if (line.trim() !== '') receiver.receive(line)
  }
  socket.on('data', (chunk: Buffer) => {
    for (const line of splitter.take(chunk)) onLine(line)
    if (splitter.heldBytes > MAX_MESSAGE_BYTES) onLine(splitter.end())
  })
  socket.once('end', () => {
    onLine(splitter.end())
    // A client in a pipeline stops sending but still reads. An empty write fails only if the client has gone altogether.
    if (socket.writable) socket.write('')
    receiver.finish(new CodedError('E_CLIENT_GONE', 'the client has closed its side of the connection'))
  })
  const receiver = open(link)
  socket.resume()
}
