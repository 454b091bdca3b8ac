import { expect } from 'chai'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { fakeOperations } from '../../helpers/api/fake-operations.ts'
import { kairosHere } from '../../helpers/here.ts'
import { ROOT, type Ended } from '../../helpers/kairos.ts'
import { fakeNode, temporaryDirectory, writeApi } from '../../helpers/node-directory.ts'
import { startApi, TOKEN } from '../../helpers/api/start-api.ts'

const codeOf = ({ code, stderr }: Ended) => [code, (JSON.parse(stderr) as { error: { code: string } }).error.code]

describe('command line: the node that is asked', () => {
  const cleanups: (() => Promise<void>)[] = []
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
  })
  const node = async () => {
    const started = await fakeNode()
    cleanups.push(started.stop)
    return started
  }
  const directory = async () => {
    const made = await temporaryDirectory()
    cleanups.push(made.remove)
    return made.path
  }

  it('sends the token of its own node to that node only', async () => {
    const own = await node()
    const other = await node()
    const asked: IncomingHttpHeaders[] = []
    const server = createServer((request, response) => {
      asked.push(request.headers)
      response.end()
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    cleanups.push(async () => void server.close())
    const { port } = server.address() as AddressInfo
    const { path } = own
    const api = `http://127.0.0.1:${port}`
    const refused = await kairosHere(['id', '--json', '--path', path, '--api', api])
    expect([codeOf(refused), asked]).to.deep.equal([[8, 'E_TOKEN_NEEDED'], []])
    const nowhere = await kairosHere(['id', '--json', '--path', await directory(), '--api', api])
    expect(codeOf(nowhere)).to.deep.equal([8, 'E_TOKEN_NEEDED'])
    expect((await kairosHere(['id', '--path', path, '--api', `${own.url}/`])).code).to.equal(0)
    expect((await kairosHere(['id', '--path', path, '--api', other.url, '--token', TOKEN])).code).to.equal(0)
  })

  it('lists only a part of many sorted keys, which fails unless --limit asks for no more', async () => {
    const page = { revision: 2, count: 20_000, more: true, entries: [{ key: 'a', value: 'b' }] }
    const server = createServer((_request, response) => response.end(JSON.stringify(page)))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    cleanups.push(async () => void server.close())
    const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const args = ['kv', 'ls', '--descending', '--json', '--api', api, '--token', TOKEN]
    expect(codeOf(await kairosHere(args))).to.deep.equal([3, 'E_INVALID_INPUT'])
    expect((await kairosHere([...args, '--limit', '1'])).code).to.equal(0)
  })

  it('is asked where its certificate names only the host that others know; any other must prove itself', async () => {
    const [cert, key] = ['cert.pem', 'key.pem'].map((name) => join(ROOT, 'test/fixtures/tls', name)) as [string, string]
    const api = await startApi(fakeOperations(), { tls: { cert, key } })
    cleanups.push(() => api.stop())
    const path = await directory()
    await writeApi(path, api.url)
    expect((await kairosHere(['id', '--path', path])).code).to.equal(0)
    const other = await kairosHere(['id', '--json', '--api', api.url, '--token', TOKEN])
    expect(codeOf(other)).to.deep.equal([2, 'E_NODE_UNREACHABLE'])
    const ready = spawn(process.execPath, [join(ROOT, 'bootstrap/ready.js')], { env: { KAIROS_PATH: path } })
    expect(await once(ready, 'close')).to.deep.equal([0, null])
  })

  it('waits for as long as a timer can when told to wait longer', async () => {
    const { path } = await node()
    const { code, stderr } = await kairosHere(['id', '--timeout', '30d', '--path', path])
    expect([code, stderr]).to.deep.equal([0, ''])
  })
})
