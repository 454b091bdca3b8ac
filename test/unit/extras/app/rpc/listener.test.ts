import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readdir, readFile, realpath, stat, writeFile } from 'node:fs/promises'
import { connect as connectHttp2, performServerHandshake } from 'node:http2'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import { expect } from 'chai'
import { readProtocol } from '../../../../../node/base/http/first-bytes.ts'
import { UnixSocket } from '../../../../../node/base/http/unix-socket.ts'
import { temporaryDirectory } from '../../../../helpers/node-directory.ts'
import { startScene, TOKEN } from './scene.ts'
import { needs } from '../../../../helpers/systems.ts'

const ECHO = `GET /api/v1/echo?text=one HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer ${TOKEN}\r\nConnection: close\r\n\r\n`
const http2 = async () => (connection) =>
  performServerHandshake(connection.socket)
    .on('error', () => undefined)
    .on('stream', (stream) => stream.end(`two ${connection.keep()}`))

async function askHttp2(url, options) {
  const session = connectHttp2(url, options)
  return text(session.request({ ':path': '/' })).finally(() => session.destroy())
}

describe('the listener of the API', () => {
  let directory
  beforeEach(async () => (directory = await temporaryDirectory()))
  afterEach(() => directory.remove())

  it('tells HTTP/1.1 from HTTP/2 by the first bytes, on the port and on the socket', async function () {
    needs(this, 'POSIX')
    const scene = await startScene({ takeovers: { http2 } })
    try {
      for (const dial of [() => connect(new URL(scene.url).port, '127.0.0.1'), () => connect(scene.socket)]) {
        expect(await askHttp2(scene.url, { createConnection: dial })).to.equal('two true')
        const socket = dial()
        socket.write(ECHO)
        expect(await text(socket)).to.include('{"text":"one"}')
        const split = dial()
        await new Promise((resolve) => split.write('P', resolve))
        await askHttp2(scene.url, { createConnection: dial })
        split.write(ECHO.replace('GET', 'UT'))
        expect(await text(split)).to.include('not PUT')
      }
      expect(await text(connect(new URL(scene.url).port, '127.0.0.1').end('{}\n'))).to.include('400 Bad Request')
    } finally {
      await scene.stop()
    }
  })

  it('gives HTTP/2 over TLS only to clients that offer nothing else', async function () {
    needs(this, 'POSIX')
    const [cert, key] = [join(directory.path, 'cert'), join(directory.path, 'key')]
    const subject = ['-subj', '/CN=localhost', '-nodes', '-out', cert, '-keyout', key]
    execFileSync('openssl', ['req', '-x509', '-newkey', 'ed25519', ...subject], { stdio: 'ignore' })
    const scene = await startScene({ api: { tls: { cert, key } }, takeovers: { http2 } })
    try {
      const trust = { ca: await readFile(cert), servername: 'localhost' }
      expect(await askHttp2(scene.url, trust)).to.equal('two true')
      const browser = connectTls(new URL(scene.url).port, '127.0.0.1', { ...trust, ALPNProtocols: ['h2', 'http/1.1'] })
      for (const socket of [browser, connect(scene.socket)]) {
        socket.write(ECHO)
        expect(await text(socket)).to.include('{"text":"one"}')
      }
    } finally {
      await scene.stop()
    }
  })

  it('times out a connection that sends no first bytes', async () => {
    const path = join(directory.path, 'socket')
    const server = createServer((socket) => readProtocol(socket, 10, () => server.close())).listen(path)
    await once(server, 'listening')
    expect(await text(connect(path))).to.include('408 Request Timeout')
  })

  it('has its socket in a directory with a long path, and leaves nothing behind', async function () {
    needs(this, 'Linux')
    const deep = join(directory.path, 'd'.repeat(150))
    await mkdir(deep)
    const socket = new UnixSocket(deep, 'api.sock', () => undefined)
    await socket.start()
    expect((await stat(join(deep, 'api.sock'))).mode).to.equal(0o140_600)
    await socket.stop()
    expect(await readdir(directory.path, { recursive: true })).to.have.length(1)
  })

  it('links to a configured socket, and removes neither a live socket nor a file', async function () {
    needs(this, 'POSIX')
    const [elsewhere, other] = [join(directory.path, 'elsewhere'), join(directory.path, 'other')]
    await mkdir(other)
    const first = new UnixSocket(directory.path, elsewhere, (socket) => socket.destroy())
    await first.start()
    expect(await realpath(join(directory.path, 'api.sock'))).to.equal(await realpath(elsewhere))
    const refusal = await new UnixSocket(other, elsewhere, () => undefined).start().catch((error) => error)
    await first.stop()
    expect(refusal.message).to.include('another program listens')
    await writeFile(join(other, 'api.sock'), 'kept')
    const blocked = new UnixSocket(other, 'api.sock', () => undefined)
    await blocked.start()
    expect([blocked.problem, await readFile(join(other, 'api.sock'), 'utf8')].join()).to.match(/not a socket.*kept/)
  })
})
