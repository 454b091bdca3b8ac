import { once } from 'node:events'
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { WebSocket } from 'ws'

/** A bare JSON-RPC connection, written without our client. @param address - the path of a socket, or the URL of an API */
export async function openRpc(address: string, token?: string, more = {}) {
  const messages = []
  let wake = () => undefined
  const receive = (text) => {
    messages.push(JSON.parse(String(text)))
    wake()
  }
  const isLines = address.startsWith('/')
  const socket = isLines ? connect(address) : new WebSocket(`${address.replace('http', 'ws')}/api/v1/ws`)
  if (isLines)
    createInterface({ input: socket })
      .on('line', receive)
      .on('error', () => undefined)
  else socket.on('message', receive)
  await once(socket, isLines ? 'connect' : 'open')
  socket.on('error', () => undefined)
  const closed = new Promise((resolve) =>
    socket.once('close', (code, reason) => resolve({ code, reason: `${reason}` })),
  )
  const write = (text) => (isLines ? socket.write(`${text}\n`) : socket.send(text))
  /** Removes and returns the first message that matches. Only one test step may wait at a time. */
  async function take(matches = () => true) {
    for (;;) {
      const at = messages.findIndex(matches)
      if (at !== -1) return messages.splice(at, 1)[0]
      await new Promise((resolve) => (wake = resolve))
    }
  }
  let lastId = 0
  function send(method, params = {}) {
    write(JSON.stringify({ jsonrpc: '2.0', id: ++lastId, method, params }))
    return lastId
  }
  const response = (id) => take((message) => message.id === id)
  const ask = (method, params) => response(send(method, params))
  const item = async (id) => (await take((message) => message.params?.id === id)).params
  const close = () => (isLines ? socket.destroy() : socket.terminate())
  const admitted = token === undefined ? undefined : await ask('rpc.authenticate', { token, ...more })
  return { socket, messages, closed, admitted, write, take, send, response, ask, item, close }
}

export const codeIn = (response) => response.error?.data.code
