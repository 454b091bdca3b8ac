import { expect } from 'chai'
import * as fc from 'fast-check'
import { ServerMap } from '../../../node/extras/files/public-peer/server-map.ts'
import { makeServers, placeKey, searchClosest } from '../../helpers/content/model-dht.ts'
import { inFull } from '../../helpers/in-full.ts'
import { rounds } from '../../helpers/seeds.ts'

const makeKeys = (count) => Array.from({ length: count }, (_, at) => Buffer.from(`key ${at}`))
const listPlaces = (servers) => servers.map(({ place }) => place).join()

/** A lookup hears of the closest servers, and of some far ones on its way. */
function openMap(servers) {
  const lookups = []
  const map = new ServerMap(async (key) => {
    lookups.push(key)
    return [...new Set([...servers.slice(0, 10), ...searchClosest(servers, key)])]
  })
  return { lookups, find: (key) => map.findClosest(key, () => true) }
}

/** @returns the number of lookups */
async function expectClosest(servers, keys) {
  const { lookups, find } = openMap(servers)
  for (const key of keys) expect(listPlaces(await find(key))).to.equal(listPlaces(searchClosest(servers, key)))
  return lookups.length
}

describe('the map of DHT servers', () => {
  it('gives each key exactly its 20 closest servers, in a DHT of any size', () =>
    fc.assert(
      fc.property(fc.oneof(fc.nat(45), fc.nat(3000)), fc.nat(), async (size, seed) => {
        expect(await expectClosest(makeServers(size + 1, seed), makeKeys(150))).to.be.at.most(6 + size / 8)
      }),
      { numRuns: rounds(12), examples: [18, 19, 20].map((size) => [size, 0]) },
    ))

  inFull.it('needs a lookup for about 13 of 5000 servers, or one for each key if the keys are few', async () => {
    expect(await expectClosest(makeServers(5000), makeKeys(2000))).to.be.below(420)
    expect(await expectClosest(makeServers(5000), makeKeys(10))).to.be.at.most(12)
  })

  it('stays right where forged ids crowd around one key', async () => {
    const keys = makeKeys(200)
    const crowd = makeServers(60).map((one, at) => ({ ...one, place: (placeKey(keys[0]) ^ at) >>> 0 }))
    await expectClosest([...makeServers(100), ...crowd], keys)
  })

  inFull.it('reaches all servers that a reader would ask, when a third of the servers are gone', async () => {
    const servers = makeServers(2000).map((one, at) => ({ ...one, hasAnswered: at % 3 > 0 }))
    const { lookups, find } = openMap(servers)
    for (const key of makeKeys(600)) {
      const alive = searchClosest(servers, key).filter(({ hasAnswered }) => hasAnswered)
      expect(listPlaces((await find(key)).slice(0, alive.length))).to.equal(listPlaces(alive))
    }
    expect(lookups.length).to.be.below(200)
  })

  it('learns nothing from a lookup that ended at its first server', async () => {
    const map = new ServerMap(async () => makeServers(21).map((one, at) => ({ ...one, hasAnswered: at === 0 })))
    await map.findClosest(Buffer.from('key'), () => true)
    expect(map.isExplored(placeKey('key'))).to.equal(false)
  })
})
