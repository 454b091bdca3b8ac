import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { expect } from 'chai'
import type { PeerRow } from '../../../../node/app/start/operations.ts'
import { TRUSTED_PENDING } from '../../../../node/mesh/network/limits.ts'
import { freePort } from '../../../helpers/ports.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { addressOf, patience, TestMesh } from './mesh.ts'

const LISTEN = '/ip4/127.0.0.1/tcp/0/ws'

describe('WebSockets', () => {
  it('let a node join that can use nothing else, and find its mesh again', async () => {
    const stage = await Stage.open()
    try {
      await stage.did('one', ['init', '--name', 'one', '--profile', 'test', '--listen', LISTEN])
      await stage.run('one')
      const ticket = await stage.did('one', ['invite', '--role', 'light', '-q'])
      await stage.did('two', ['join', ticket.trim(), '--name', 'two', '--profile', 'test', '--listen', LISTEN])
      await stage.run('two', { KAIROS_API_PORT: '0' })
      await eventually('two is connected', async () => {
        const { peers } = await stage.json<{ peers: PeerRow[] }>('one', ['peers'])
        return peers.some(({ name, connected }) => name === 'two' && connected)
      })
    } finally {
      await stage.close()
    }
  })

  it('end a connection that announces a message of more than 1 MiB', async () => {
    const mesh = await TestMesh.create(['full'])
    try {
      const port = await freePort()
      await mesh.start(0, { config: { listen: [`/ip4/127.0.0.1/tcp/${port}/ws`] } })
      const socket = new WebSocket(`ws://127.0.0.1:${port}`)
      await once(socket, 'open')
      socket.send(new Uint8Array(1_048_577))
      const [{ code }] = await once(socket, 'close')
      // 1009 is "message too big"; a message that reached libp2p would end with another code.
      expect(code).to.equal(1009)
    } finally {
      await mesh.stopAll()
    }
  })

  it('stay open to members while others hold sockets and say nothing', async () => {
    const mesh = await TestMesh.create(['full', 'full'])
    const idle: Socket[] = []
    try {
      const port = await freePort()
      const one = await mesh.start(0, { config: { listen: [`/ip4/127.0.0.1/tcp/${port}/ws`] } })
      const two = await mesh.start(1)
      const ends: Promise<unknown>[] = []
      for (let k = 0; k <= TRUSTED_PENDING; k++) {
        const socket = connect(port, '127.0.0.1').on('error', () => undefined)
        idle.push(socket)
        ends.push(once(socket, 'close'))
        await once(socket, 'connect')
      }
      await ends[0]
      expect(await two.connect(addressOf(one), patience())).to.equal(mesh.seat(0).peerId)
    } finally {
      for (const socket of idle) socket.destroy()
      await mesh.stopAll()
    }
  })
})
