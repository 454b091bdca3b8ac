import { expect } from 'chai'
import { once } from 'node:events'
import { request } from 'node:http'
import { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { readUpload } from '../../../../node/base/http/request.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { FAKE_CID, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { startApi, TOKEN } from '../../../helpers/api/start-api.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('an upload that is refused in the middle', () => {
  inFull.it('gets its answer, and is cut off when it goes on and on', async () => {
    const { content } = fakeOperations()
    const full: Pick<typeof content, 'add'> = {
      async *add(entries) {
        for await (const { path, content } of entries) {
          for await (const _chunk of content ?? []) throw new CodedError('E_QUOTA', 'the block store is full')
          yield { path, cid: FAKE_CID, size: 0 }
        }
      },
    }
    const api = await startApi(fakeOperations({ content: { ...content, ...full } }))
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/octet-stream' }
    const sent = request(`${api.url}/api/v1/add`, { method: 'POST', headers: { ...headers, connection: 'keep-alive' } })
    const chunk = Buffer.alloc(65_536)
    const sending = setInterval(() => sent.write(chunk), 20)
    try {
      const closed = once(sent, 'close').catch(() => undefined)
      sent.on('error', () => undefined)
      const [response] = await once(sent, 'response')
      expect(response.statusCode).to.equal(507)
      response.resume()
      await closed
    } finally {
      clearInterval(sending)
      sent.destroy()
      await api.stop()
    }
  })
})

describe('an upload that is not read to its end', () => {
  it('leaves no timer, because one runs only while the node waits', async () => {
    const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length
    const upload = readUpload(Readable.from([Buffer.from('a'), Buffer.from('b')]), () => {})
    // Mocha sets its own timer first. The rest runs within one turn of the event loop.
    await setImmediate()
    const before = timers()
    for (let chunks = 0; chunks < 2; chunks++) {
      await upload.next()
      expect(timers()).to.equal(before)
    }
    void upload.next()
    expect(timers()).to.equal(before + 1)
  })
})
