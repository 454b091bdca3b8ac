import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { answeredWith } from '../../../helpers/api/canned-api.ts'
import { kairosHere } from '../../../helpers/here.ts'

describe('the verbs of a signal', () => {
  it('feed counts samples as lost, instead of ending, while a light node cannot check its token', async () => {
    let requests = 0
    const server = createServer((_, response) => {
      if (requests++ === 0) response.end('{"accepted":0,"dropped":0}')
      else response.writeHead(503).end('{"error":{"code":"E_NO_QUORUM","message":"no cell"}}')
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const line = `signal feed hum --raw 1000 --token x --api http://127.0.0.1:${(server.address() as AddressInfo).port}`
    try {
      const { stderr } = await kairosHere(line.split(' '), { input: '\0'.repeat(200) })
      expect(stderr).to.include('takes them again: no cell').and.include('but lost 0.1 s')
    } finally {
      server.close().closeAllConnections()
    }
  })

  it('erase says what it did, and fails if it missed a member', async () => {
    const sites = [{ name: 'north', readings: 1, hosts: [] }]
    for (const isPartial of [true, false]) {
      const answer = { name: 'heat', sites, otherCells: [], otherSites: ['shed'], isPartial }
      const { code, stdout } = await answeredWith(200, answer, 'signal erase heat --to 1h --yes')
      expect(stdout).to.include('erased 1 reading').and.include('shed')
      expect(code).to.equal(isPartial ? 4 : 0)
    }
  })

  it('add estimates the space at a rate that suits the input', async () => {
    const rates = { '--pmu tcp://127.0.0.1': 50, '--push --rhythm 50Hz': 1000, '--push --level': 1 }
    for (const [flags, rate] of Object.entries(rates)) {
      const { stderr } = await answeredWith(200, { slotS: 1, token: null }, `signal add a ${flags} --keep 1d`)
      expect(stderr).to.include(`At ${rate} a second`)
    }
  })
})
