import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect } from 'chai'
import { dataHead, endFrame, FrameReader } from '../../../../node/base/http/frames.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { FAKE_CID, FAKE_TEXT, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { kairos, ROOT } from '../../../helpers/kairos.ts'
import { startOldProxy } from '../../../helpers/servers/old-proxy.ts'
import { runVerb } from '../../../helpers/run-verb.ts'
import { ask, startApi, TOKEN } from '../../../helpers/api/start-api.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('the API behind a proxy', () => {
  const started = []
  afterEach(() => Promise.all(started.splice(0).map((one) => one.stop())))
  const start = async (content = {}, keep = Infinity) => {
    const api = await startApi(fakeOperations({ content: { ...fakeOperations().content, ...content } }))
    const proxy = await startOldProxy(api.url, keep)
    started.push(proxy, api)
    return { api, proxy }
  }
  const stranger = async (listener) => {
    const server = createServer(listener)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    started.push({ stop: () => server.close() })
    return { url: `http://127.0.0.1:${server.address().port}` }
  }

  it('serves commands under a path prefix', async () => {
    const { proxy } = await start()
    expect(await runVerb(proxy, ['cat', FAKE_CID])).to.include({ stdout: FAKE_TEXT, code: undefined })
  })

  it('tells a command why a download ends early, and resets the connection of any other client', async () => {
    const { proxy } = await start({
      async *cat() {
        yield Buffer.from('half')
        throw new CodedError('E_CONTENT_NOT_FOUND', 'nobody sent it')
      },
    })
    expect(await runVerb(proxy, ['cat', FAKE_CID])).to.include({ stdout: 'half', code: 'E_CONTENT_NOT_FOUND' })
    // A reset may overtake the bytes before it, but it never looks like the end.
    expect(await ask(proxy, `/kairos/api/v1/cat?path=${FAKE_CID}`).catch(({ code }) => code)).to.equal('ECONNRESET')
  })

  inFull.it('fails a command whose answer the proxy passes on as complete, wherever it was cut', async () => {
    const row = { name: 'a', cid: FAKE_CID, type: 'file', size: 1 }
    const ls = async function* () {
      yield* [row, row]
    }
    for (const [verb, keep] of [
      ['cat', 0],
      ['cat', 9],
      ['cat', -5],
      ['ls', 5 + JSON.stringify(row).length + 1],
    ]) {
      const { proxy } = await start({ ls }, keep)
      expect((await runVerb(proxy, [verb, FAKE_CID])).code, `${verb} ${keep}`).to.equal('E_NODE_UNREACHABLE')
    }
  })

  it('reads frames in pieces of any size', () => {
    const whole = Buffer.concat([
      dataHead(3),
      Buffer.from('abc'),
      dataHead(0),
      dataHead(1),
      Buffer.from('d'),
      endFrame('é'),
    ])
    for (let size = 1; size <= whole.length; size++) {
      const [reader, data] = [new FrameReader(), []]
      for (let at = 0; at < whole.length; at += size) {
        expect(reader.end).to.equal(undefined)
        data.push(...reader.read(whole.subarray(at, at + size)))
      }
      expect([Buffer.concat(data).toString(), reader.end]).to.deep.equal(['abcd', 'é'])
    }
  })

  it('asks the proxy not to hold events and rows back', async () => {
    const { api } = await start()
    for (const path of ['events', `ls?path=${FAKE_CID}`])
      expect((await ask(api, `/api/v1/${path}`)).headers).to.include({ 'x-accel-buffering': 'no' })
  })

  for (const [status, code] of [
    [301, 'E_NOT_A_NODE'],
    [413, 'E_BODY_TOO_LARGE'],
    [502, 'E_NODE_UNREACHABLE'],
  ])
    it(`does not take the proxy's own page with the status ${status} for content`, async () => {
      const proxy = await stranger((_asked, answer) => answer.writeHead(status).end('<html>'))
      expect(await runVerb(proxy, ['cat', FAKE_CID])).to.include({ stdout: '', code })
    })

  it('sends a range only of the version that If-Range names', async () => {
    const { api } = await start()
    const part = (headers) =>
      ask(api, `/api/v1/page/preview?path=${FAKE_CID}`, { headers: { range: 'bytes=0-4', ...headers } })
    const { etag } = (await part({})).headers
    expect(await part({ 'if-range': etag })).to.include({ status: 206, body: FAKE_TEXT.slice(0, 5) })
    for (const other of ['"other"', `W/${etag}`, 'Wed, 21 Oct 2015 07:28:00 GMT'])
      expect(await part({ 'if-range': other })).to.include({ status: 200, body: FAKE_TEXT })
  })

  inFull.it('is asked by the health check directly, whatever proxy the environment names', async () => {
    const { api } = await start()
    let seen = 0
    const proxy = await stranger((_asked, answer) => answer.end(String(++seen)))
    const path = await mkdtemp(join(tmpdir(), 'kairos-ready-'))
    started.push({ stop: () => rm(path, { recursive: true }) })
    await Promise.all([writeFile(join(path, 'api'), api.url), writeFile(join(path, 'api.token'), TOKEN)])
    const proxies = { HTTP_PROXY: proxy.url, http_proxy: proxy.url, NO_PROXY: '', no_proxy: '' }
    const env = { KAIROS_PATH: path, NODE_USE_ENV_PROXY: '1', ...proxies }
    const { stdout } = await kairos([], { bin: join(ROOT, 'bootstrap/ready.js'), env })
    expect([seen, JSON.parse(stdout).ready]).to.deep.equal([0, true])
  })
})
