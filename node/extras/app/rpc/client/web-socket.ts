import { CodedError } from '../../../../../protocols/shared/errors.ts'
import type { Dial } from './types.ts'

const OPEN_TIMEOUT_MS = 10_000

/** Uses the platform's own WebSocket, which browsers and Node both have. */
export function dialWebSocket(url: string): Dial {
  if (!/^(http|ws)s?:\/\/./.test(url))
    throw new CodedError('E_USAGE', `${url} is not the URL of an API`, {
      hint: 'give one such as http://127.0.0.1:3333',
    })
  const address = `${url.replace(/^http/, 'ws').replace(/(\/api\/v1\/ws)?\/*$/, '')}/api/v1/ws`
  return ({ onMessage, onClose }) =>
    new Promise((resolve, reject) => {
      const socket = new WebSocket(address)
      const fail = (): void => {
        clearTimeout(timer)
        const hint = 'check that the node runs; a web page also needs its origin in api.cors_origins'
        reject(new CodedError('E_NODE_UNREACHABLE', `the node does not accept a WebSocket at ${address}`, { hint }))
      }
      const timer = setTimeout(() => {
        fail()
        socket.close()
      }, OPEN_TIMEOUT_MS)
      socket.addEventListener('error', fail)
      socket.addEventListener('message', ({ data }) => onMessage(String(data)))
      socket.addEventListener('open', () => {
        clearTimeout(timer)
        socket.addEventListener('close', onClose)
        resolve({ send: (text) => socket.send(text), close: () => socket.close() })
      })
    })
}
