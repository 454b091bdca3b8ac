import type { Socket } from 'node:net'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { MAX_MESSAGE_BYTES } from './limits.ts'
import { LineReader } from './line-reader.ts'
import { Link, type Receiver } from './link.ts'
import { errorText } from './rpc-messages.ts'

/** Carries JSON-RPC on a Unix socket, with one message on each line. */
export function serveLines(socket: Socket, open: (link: Link) => Receiver): void {
  const link = new Link(socket, {
    write: (text) => void socket.write(`${text}\n`),
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    close(reason) {
      if (reason !== undefined && socket.writable) socket.write(`${errorText(null, reason)}\n`)
      socket.destroySoon()
    },
  })
  const reader = new LineReader(MAX_MESSAGE_BYTES)
  const onLine = (line: string): void => {
    if (!link.isClosed && line.trim() !== '') receiver.receive(line)
  }
  socket.on('data', (chunk: Buffer) => {
    if (link.isClosed || reader.push(chunk, onLine)) return
    link.close(new CodedError('E_BODY_TOO_LARGE', `a message is over the limit of ${MAX_MESSAGE_BYTES} bytes`))
  })
  socket.once('end', () => {
    onLine(reader.takeRest())
    // A client in a pipeline stops sending but still reads. An empty write fails only if the client has gone altogether.
    if (socket.writable) socket.write('')
    receiver.finish(new CodedError('E_CLIENT_GONE', 'the client has closed its side of the connection'))
  })
  const receiver = open(link)
  socket.resume()
}
