import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { createServer, request } from 'node:http'
import { dirname, join } from 'node:path'
import { CarBlockIterator } from '@ipld/car'
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { encode as varint } from 'uint8-varint'
import { freePort } from '../ports.ts'
import { eventually } from '../processes.ts'

/** Founds a mesh of one node with a gateway. @returns the gateway's port */
export async function startGateway(stage, name, env = {}) {
  const port = await freePort()
  await stage.did(name, ['init', '--name', name, '--profile', 'test'])
  const node = await stage.run(name, { KAIROS_SIGNAL_SOURCE: 'none', KAIROS_GATEWAY_PORT: String(port), ...env })
  await eventually('the cell has a leader', async () => (await stage.kairos(name, ['pin', 'ls'])).code === 0)
  return { port, node }
}

export async function writeTree(root, files) {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true })
    await writeFile(join(root, name), content)
  }
  return root
}

/** Unlike `fetch`, this can set the Host header, and it follows no redirect. It rejects if the answer is cut. */
export async function ask(port, path, headers = {}, method = 'GET') {
  const [response] = await once(request({ host: '127.0.0.1', port, path, headers, method }).end(), 'response')
  const body = Buffer.concat(await response.toArray())
  const { date: _, ...rest } = response.headers
  return { status: response.statusCode, headers: rest, body, text: body.toString() }
}

export async function cidsInCar(bytes) {
  return (await Array.fromAsync(await CarBlockIterator.fromBytes(bytes))).map(({ cid }) => String(cid))
}

export async function block(content, code = 0x55) {
  const bytes = Buffer.from(content)
  return { cid: CID.createV1(code, await sha256.digest(bytes)), bytes }
}

export function directory(entries) {
  const Links = Object.entries(entries).map(([Name, { cid }]) => ({ Name, Hash: cid, Tsize: 0 }))
  return block(dagPb.encode(dagPb.prepare({ Data: new UnixFS({ type: 'directory' }).marshal(), Links })), dagPb.code)
}

export function carOf(blocks) {
  const parts = [dagCbor.encode({ version: 1, roots: [blocks[0].cid] })]
  parts.push(...blocks.map(({ cid, bytes }) => Buffer.concat([cid.bytes, bytes])))
  return Buffer.concat(parts.flatMap((part) => [varint(part.length), part]))
}

/** An outside source on loopback. `answers` maps `CID raw`, `CID car` or a path to a body, or to a request handler. */
export async function startSource() {
  const answers = new Map()
  const asked = []
  const server = createServer((incoming, outgoing) => {
    const { pathname, searchParams } = new URL(incoming.url, 'http://source')
    const key = pathname.startsWith('/ipfs/') ? `${pathname.slice(6)} ${searchParams.get('format')}` : pathname
    asked.push(key)
    const answer = answers.get(key)
    if (typeof answer === 'function') answer(outgoing)
    else outgoing.writeHead(answer === undefined ? 404 : 200).end(answer)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const name = `127.0.0.1:${server.address().port}`
  const offer = (...blocks) => {
    answers.set(`${blocks[0].cid} car`, carOf(blocks))
    for (const { cid, bytes } of blocks) answers.set(`${cid} raw`, bytes)
  }
  const close = () => server.close().closeAllConnections()
  return { name, url: `http://${name}`, answers, asked, offer, close }
}
