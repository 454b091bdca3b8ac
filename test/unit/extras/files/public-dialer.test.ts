import { once } from 'node:events'
import { Agent, get } from 'node:https'
import { connect } from 'node:net'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { Worker } from 'node:worker_threads'
import { expect } from 'chai'
import { dialOnlyPublic } from '../../../../node/extras/files/ipfs/index.ts'
import { writeCertificate } from '../../../helpers/network/https.ts'
import { temporaryDirectory } from '../../../helpers/node-directory.ts'

const [HOST, PUBLIC] = ['provider.example', '93.184.216.34']
/** The server has a thread of its own, so that it answers while the test's thread stands still. */
const SERVER = `
  const { parentPort, workerData: { certFile, keyFile } } = process.getBuiltinModule('node:worker_threads')
  const { readFileSync } = process.getBuiltinModule('node:fs')
  const tls = { cert: readFileSync(certFile), key: readFileSync(keyFile) }
  const server = process.getBuiltinModule('node:https').createServer(tls, (_, response) => response.end())
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port))`

describe('a request to a public host', () => {
  it('succeeds if the process stalls between the connection and the request', async () => {
    const [directory, trusted] = [await temporaryDirectory(), getCACertificates()]
    const { certFile, keyFile, ca } = await writeCertificate(directory.path, [HOST])
    const server = new Worker(SERVER, { eval: true, workerData: { certFile, keyFile } })
    const [port] = await once(server, 'message')
    const [agent, url] = [new Agent(), new URL(`https://${HOST}/`)]
    dialOnlyPublic(agent, url, {
      resolve: async () => [PUBLIC],
      async dial() {
        const socket = connect(port, '127.0.0.1')
        await once(socket, 'connect')
        return Object.defineProperty(socket, 'remoteAddress', { value: PUBLIC })
      },
    })
    const open = agent.createConnection.bind(agent)
    const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 99)
    agent.createConnection = (options, done) => open(options, (error, socket) => void (stall() && done(error, socket)))
    setDefaultCACertificates([ca])
    try {
      const [response] = await once(get(url, { agent }), 'response')
      expect(response.statusCode).to.equal(200)
    } finally {
      setDefaultCACertificates(trusted)
      agent.destroy()
      await server.terminate()
      await directory.remove()
    }
  })
})
