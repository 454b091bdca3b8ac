import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { eventually, Stage } from '../helpers/processes.ts'
import { codeIn, openRpc } from '../helpers/api/rpc.ts'
import { benchTokens } from './access-tokens.ts'
import { quantile, type Figure, type Report } from './figure.ts'

const ROUND_TRIPS = 20_000
const PIPELINED = 500_000
const WEB_SOCKETS = 10_000
const SETTLE_MS = 5000
const CALL = { method: 'names.get', params: { name: 'site', stale: true } }
const REQUEST = JSON.stringify({ jsonrpc: '2.0', id: 0, ...CALL })

/** A node in its own process, and clients in this one that hold a capability token. */
export async function benchAccess(): Promise<Report> {
  const remark = 'Each call on a socket is a stale read of one name with a capability token, from another process.'
  return { figures: [...(await benchTransports()), ...(await benchTokens())], remarks: [remark] }
}

async function benchTransports(): Promise<Figure[]> {
  const stage = await Stage.open()
  try {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    const { child } = await stage.runApart('one')
    const fileOf = async (name: string) => (await readFile(stage.path('one', name), 'utf8')).trim()
    const [path, url] = [stage.path('one', 'api.sock'), await fileOf('api')]
    const token = await prepare(path, await fileOf('api.token'))
    const lines = await openLines(path, token)
    const webSocket = await openWebSocket(url, token)
    const socketUs = 1000 * (await medianMs(lines, 'data', () => lines.write(`${REQUEST}\n`)))
    const webSocketMs = await medianMs(webSocket, 'message', () => webSocket.send(REQUEST))
    const grownMb = await idleMb(child.pid!, url, token)
    return [
      { name: 'round trip on the socket, median', value: socketUs, unit: 'µs', target: '≤ 100' },
      { name: 'round trip on a WebSocket, median', value: webSocketMs, unit: 'ms', target: '≤ 1' },
      { name: 'pipelined calls on the socket', value: await pipelined(lines), unit: '/s', target: '≥ 100000' },
      {
        name: `more memory for ${WEB_SOCKETS} idle authenticated WebSockets`,
        value: grownMb,
        unit: 'MB',
        target: '≤ 150',
      },
    ]
  } finally {
    await stage.close()
  }
}

/** Sets the name that is read. @returns a token that may read it */
async function prepare(path: string, owner: string): Promise<string> {
  const rpc = await openRpc(path, owner)
  const cid = 'bafkqaaa'
  await eventually('the name is set', async () => !codeIn(await rpc.ask('names.set', { name: 'site', cid })), 20_000)
  const { token } = (await rpc.ask('tokens.create', { subject: 'bench', allow: ['name.read:site'] })).result
  await rpc.ask('rpc.authenticate', { token })
  const { error } = await rpc.ask(CALL.method, CALL.params)
  if (error !== undefined) throw new Error(error.message)
  rpc.close()
  return token
}

const authentication = (token: string) =>
  JSON.stringify({ jsonrpc: '2.0', id: 0, method: 'rpc.authenticate', params: { token } })

async function openLines(path: string, token: string) {
  const socket = connect(path).on('error', () => undefined)
  socket.write(`${authentication(token)}\n`)
  await once(socket, 'data')
  return socket
}

async function openWebSocket(url: string, token: string) {
  const webSocket = new WebSocket(`${url}/api/v1/ws`)
  await once(webSocket, 'open')
  webSocket.send(authentication(token))
  const [answer] = await once(webSocket, 'message')
  if (!String(answer).includes('"result"')) throw new Error(String(answer))
  return webSocket
}

function medianMs(source, event: string, send: () => void): Promise<number> {
  const times: number[] = []
  let sent = performance.now()
  return new Promise((resolve) => {
    source.on(event, function onAnswer() {
      if (times.push(performance.now() - sent) === ROUND_TRIPS) {
        source.off(event, onAnswer)
        return resolve(quantile(times, 0.5))
      }
      sent = performance.now()
      send()
    })
    send()
  })
}

function pipelined(socket): Promise<number> {
  const requests = Array.from({ length: PIPELINED }, (_, id) => `${JSON.stringify({ jsonrpc: '2.0', id, ...CALL })}\n`)
  const bytes = Buffer.from(requests.join(''))
  const began = performance.now()
  let answered = 0
  return new Promise((resolve, reject) => {
    socket.on('data', (chunk: Buffer) => {
      if (chunk.includes('"error"')) reject(new Error(String(chunk).slice(0, 500)))
      for (let at = chunk.indexOf(10); at !== -1; at = chunk.indexOf(10, at + 1)) answered++
      if (answered === PIPELINED) resolve((PIPELINED / (performance.now() - began)) * 1000)
    })
    socket.write(bytes)
  })
}

async function idleMb(pid: number, url: string, token: string): Promise<number> {
  const residentMb = async () =>
    (Number(/^VmRSS:\s+(\d+) kB$/m.exec(await readFile(`/proc/${pid}/status`, 'latin1'))![1]) * 1024) / 1e6
  const before = await residentMb()
  const open: WebSocket[] = []
  while (open.length < WEB_SOCKETS)
    open.push(...(await Promise.all(Array.from({ length: 100 }, () => openWebSocket(url, token)))))
  await delay(SETTLE_MS)
  const after = await residentMb()
  if (open.some(({ readyState }) => readyState !== WebSocket.OPEN)) throw new Error('the node closed a WebSocket')
  for (const webSocket of open) webSocket.terminate()
  await delay(SETTLE_MS)
  return after - before
}
