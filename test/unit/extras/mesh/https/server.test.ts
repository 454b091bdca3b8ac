import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { expect } from 'chai'
import { PublicServer } from '../../../../../node/extras/mesh/https/server.ts'
import { selfMadeHttps } from '../../../../helpers/network/https.ts'
import { until } from '../../../../helpers/until.ts'

describe('the public port', () => {
  it('works on one request of a connection at a time, and lets one more wait', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kairos-https-'))
    const { origin, address: host, port, ca, certFile, keyFile } = await selfMadeHttps(directory)
    const begun: ServerResponse[] = []
    const server = new PublicServer({
      url: new URL(origin),
      host,
      port,
      proofs: new Map(),
      contextFor: () => undefined,
      api: { host: undefined, accept() {} },
      webSocket() {},
      pages: async (_, outgoing) => void begun.push(outgoing),
    })
    server.setDefault({ cert: await readFile(certFile, 'utf8'), key: await readFile(keyFile, 'utf8') })
    try {
      await server.start()
      let heard = ''
      const socket = connect({ host, port, ca }).on('data', (data) => (heard += data))
      await once(socket, 'secureConnect')
      socket.on('error', () => undefined).write(`GET / HTTP/1.1\r\nhost: ${host}\r\n\r\n`.repeat(4))
      const statuses = () => heard.match(/(?<=HTTP\/1\.1 )\d+/g) ?? []
      for (const count of [1, 2]) {
        await until(() => begun.length >= count)
        expect(begun).to.have.length(count)
        begun.at(-1)!.end()
      }
      await until(() => statuses().length === 4)
      expect(statuses()).to.deep.equal(['200', '200', '429', '429'])
    } finally {
      await server.stop()
      await rm(directory, { recursive: true })
    }
  })
})
