import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { Hub } from '../../../../../node/extras/compute/models/hub.ts'
import { COMMIT, listen } from '../../../../helpers/compute/model-servers.ts'

/** Downloads a file from a hub that first gives these answers. */
async function download(refusals) {
  const waitsMs = []
  const server = await listen((_, response) => response.writeHead(...(refusals.shift() ?? [200])).end('bytes'))
  const hub = new Hub(server.url, undefined, 'some/model', async (ms) => void waitsMs.push(ms))
  const result = await buffer(hub.download(COMMIT, 'file', 0, new AbortController().signal)).then(String, String)
  await server.close()
  return { result, waitsMs }
}

describe('a hub that limits the rate', () => {
  it('is asked again after the pause that it names', async () => {
    const refusals = [
      [429, { ratelimit: '"api";r=7;t=200, "resolvers";r=0;t=90' }],
      [429],
      [503, { 'retry-after': '7' }],
      [429, { date: 'Mon, 01 Jan 2024 00:00:00 GMT', 'retry-after': 'Mon, 01 Jan 2024 00:00:30 GMT' }],
    ]
    expect(await download(refusals)).to.eql({ result: 'bytes', waitsMs: [90_000, 2000, 7000, 30_000] })
  })

  it('is named as limited when the pause is too long or does not help', async () => {
    expect((await download([[429, { 'retry-after': '3600' }]])).result).to.match(/rate limit.*again in 3600 s/)
    const { result, waitsMs } = await download(Array.from({ length: 9 }, () => [429]))
    expect(result).to.include('rate limit')
    expect(waitsMs).to.have.length(5)
  })
})
