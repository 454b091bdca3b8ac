import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { WebSocket } from 'ws'
import { eventually, Stage } from '../helpers/processes.ts'
import { codeIn, openRpc } from '../helpers/api/rpc.ts'
import { openWebSocket, WebSocketCrowd } from '../helpers/api/web-socket-crowd.ts'
import { endpointOf } from '../helpers/keys/etcd-client.ts'
import { benchTokens } from './access-tokens.ts'
import { post } from './cell/cell-load.ts'
import { median, quantile, type Figure, type Report } from './figure.ts'
import { residentMb } from './resident.ts'

const ROUND_TRIPS = 20_000
const PIPELINED = 500_000
const WEB_SOCKETS = 10_000
const BROADCASTS = 5
const SETTLE_MS = 5000
const CALL = { method: 'names.get', params: { name: 'site', stale: true } }
const REQUEST = JSON.stringify({ jsonrpc: '2.0', id: 0, ...CALL })

/** A node in its own process, and clients in this one that hold a capability token. */
export async function benchAccess(): Promise<Report> {
  const remark = 'Each call on a socket is a stale read of one name with a capability token, from another process.'
  const transports = await withNode(async (node) => [...(await callFigures(node)), await idleFigure(node)])
  return { figures: [...transports, ...(await benchTokens())], remarks: [remark] }
}

interface LoneNode {
  directory: string
  pid: number
  url: string
  /** It may read one name, and use topics. */
  token: string
}

export async function withNode(measure: (node: LoneNode) => Promise<Figure[]>): Promise<Figure[]> {
  const stage = await Stage.open()
  try {
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    const { child } = await stage.runApart('one')
    const directory = stage.path('one')
    const { url, token: owner } = await endpointOf(directory)
    return await measure({ directory, pid: child.pid!, url, token: await prepare(join(directory, 'api.sock'), owner) })
  } finally {
    await stage.close()
  }
}

export async function callFigures({ directory, url, token }: LoneNode): Promise<Figure[]> {
  const lines = await openLines(join(directory, 'api.sock'), token)
  const webSocket = await openWebSocket(url, token)
  const socketUs = 1000 * (await medianMs(lines, 'data', () => lines.write(`${REQUEST}\n`)))
  const webSocketMs = await medianMs(webSocket, 'message', () => webSocket.send(REQUEST))
  return [
    { name: 'round trip on the socket, median', value: socketUs, unit: 'µs', target: '≤ 100' },
    { name: 'round trip on a WebSocket, median', value: webSocketMs, unit: 'ms', target: '≤ 1' },
    { name: 'pipelined calls on the socket', value: await pipelined(lines), unit: '/s', target: '≥ 100000' },
  ]
}

export async function subscriberFigures({ pid, url, token }: LoneNode): Promise<Figure[]> {
  const crowd = new WebSocketCrowd()
  const message = { subject: 'news', data: 'x'.repeat(16) }
  const publish = () => post(`${url}/api/v1/topics/publish`, message, { authorization: `Bearer ${token}` })
  try {
    const before = await residentMb(pid)
    await crowd.subscribe(WEB_SOCKETS, { url, token, subject: message.subject })
    const rounds: { ms: number; served: number }[] = []
    while (rounds.length < BROADCASTS) {
      const began = performance.now()
      const heard = await crowd.hear(publish)
      const ms = performance.now() - began
      rounds.push({ ms, served: heard.filter(({ params }) => params?.rows[0]?.data === message.data).length })
    }
    const served = Math.min(...rounds.map((round) => round.served))
    return [
      { name: 'subscribed WebSockets that got every message', value: served, unit: 'connections', target: '≥ 10000' },
      { name: 'a message reaches all of them, median', value: median(rounds, ({ ms }) => ms), unit: 'ms' },
      { name: 'more memory for them', value: (await residentMb(pid)) - before, unit: 'MB' },
    ]
  } finally {
    crowd.close()
  }
}

/** Sets the name that is read. @returns a token that may read it */
async function prepare(path: string, owner: string): Promise<string> {
  const rpc = await openRpc(path, owner)
  const cid = 'bafkqaaa'
  await eventually('the name is set', async () => !codeIn(await rpc.ask('names.set', { name: 'site', cid })), 20_000)
  const allow = ['name.read:site', 'topic.sub:news', 'topic.pub:news']
  const { token } = (await rpc.ask('tokens.create', { subject: 'bench', allow })).result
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

async function idleFigure({ pid, url, token }: LoneNode): Promise<Figure> {
  const before = await residentMb(pid)
  const open: WebSocket[] = []
  while (open.length < WEB_SOCKETS)
    open.push(...(await Promise.all(Array.from({ length: 100 }, () => openWebSocket(url, token)))))
  await delay(SETTLE_MS)
  const value = (await residentMb(pid)) - before
  if (open.some(({ readyState }) => readyState !== WebSocket.OPEN)) throw new Error('the node closed a WebSocket')
  for (const webSocket of open) webSocket.terminate()
  await delay(SETTLE_MS)
  return { name: `more memory for ${WEB_SOCKETS} idle authenticated WebSockets`, value, unit: 'MB', target: '≤ 150' }
}
