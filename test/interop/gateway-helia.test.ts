import { randomBytes } from 'node:crypto'
import { expect } from 'chai'
import { startGateway, writeTree } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { installPackages } from './npm.ts'

describe('the gateway and @helia/verified-fetch (short)', () => {
  let stage, helia
  after(async () => {
    await helia?.stop()
    await stage?.close()
  })

  it('verifies a file of several blocks, by its CID and by a published name', async () => {
    const { load } = await installPackages('@helia/verified-fetch@8.0.4')
    stage = await Stage.open()
    const url = `http://127.0.0.1:${(await startGateway(stage, 'one')).port}`
    const did = async (...args) => (await stage.did('one', args)).trim()
    const large = randomBytes(1_500_000)
    const cid = await did('add', '-rQ', await writeTree(stage.path('site'), { large }), '--pin', '--public')
    await did('name', 'set', 'site', cid)
    const name = (await did('name', 'publish', 'site')).slice('/ipns/'.length)

    // The default Helia would contact public peers. This one has no libp2p, and knows only our gateway.
    const sources = { delegatedRouters: [url], recursiveGateways: [url], allowInsecure: true, allowLocal: true }
    helia = await (await load('@helia/http')).withHTTP((await load('helia')).createHeliaLight(), sources).start()
    const verifiedFetch = await (await load('@helia/verified-fetch')).createVerifiedFetch(helia)
    for (const address of [`ipfs://${cid}/large`, `ipns://${name}/large`]) {
      const response = await verifiedFetch(address)
      expect(response.status, address).to.equal(200)
      expect(Buffer.from(await response.arrayBuffer()).equals(large), address).to.equal(true)
    }
  })
})
