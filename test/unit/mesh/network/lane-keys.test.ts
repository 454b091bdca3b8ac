import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { expect } from 'chai'
import { dialLane, LaneListener } from '../../../../node/mesh/network/lanes/handshakes.ts'
import type { Offer } from '../../../../protocols/lane/index.ts'

const HOST = '127.0.0.1'

describe('the key of a lane', () => {
  let listener: LaneListener
  let server: Server
  let ended: AbortController
  let sockets: Socket[]
  let admitted: number

  beforeEach(async () => {
    ;[listener, ended, sockets, admitted] = [new LaneListener(), new AbortController(), [], 0]
    server = createServer((socket) => {
      sockets.push(socket)
      listener.accept(socket, () => admitted++)
    })
    await once(server.listen(0, HOST), 'listening')
  })
  afterEach(() => {
    ended.abort()
    for (const socket of sockets) socket.destroy()
    server.close()
  })

  function opens(offer: Offer): Promise<boolean> {
    const socket = dialLane({ host: HOST, port: (server.address() as AddressInfo).port }, offer, () => undefined)
    sockets.push(socket.on('error', () => undefined))
    return new Promise((resolve) => socket.on('secureConnect', () => resolve(true)).on('close', () => resolve(false)))
  }

  it('opens one lane, and is not used up by somebody who knows only its id', async () => {
    const { offer, lane } = listener.offer(HOST, ended.signal)
    expect(await opens({ ...offer, key: randomBytes(32) })).to.equal(false)
    expect(await opens(offer)).to.equal(true)
    expect(await lane).not.to.equal(undefined)
    expect(await opens(offer)).to.equal(false)
    expect(admitted).to.equal(1)
  })

  it('opens no lane from another address, or after its stream has ended', async () => {
    expect(await opens(listener.offer('127.0.0.2', ended.signal).offer)).to.equal(false)
    const { offer, lane } = listener.offer(HOST, ended.signal)
    ended.abort()
    expect(await lane).to.equal(undefined)
    expect(await opens(offer)).to.equal(false)
    expect(admitted).to.equal(0)
  })
})
