// Plants markers in a cell, asks for them through every door as each role of another operator, and searches all that those
// nodes receive and store. All times in this file are virtual.
import assert from 'node:assert/strict'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { base36 } from 'multiformats/bases/base36'
import { declaredLimits, declaredTable } from '../../node/base/host/catalog.ts'
import { PEER_PATH } from '../../node/base/http/peer-route.ts'
import { callNode, streamNode } from '../../node/mesh/calls/index.ts'
import { listStretches } from '../../node/records/journal/peer-routes.ts'
import { roots } from '../../node/extras/sensing/readings/peer-routes.ts'
import { compareSpace } from '../../node/extras/state/registers/peer-routes.ts'
import { spaceIdOf } from '../../node/extras/state/registers/removals.ts'
import { Household } from '../helpers/cell/household.ts'
import { networkOf } from '../helpers/network/callee.ts'
import { Markers } from '../helpers/privacy/markers.ts'
import { Planted, SIGNALS, SITES } from '../helpers/privacy/planted.ts'
import { GOSSIP, PROTOCOLS, QUERY_PARAMS, ROUTES } from '../helpers/privacy/questions.ts'
import { isOpenToOtherCells, Stranger } from '../helpers/privacy/stranger.ts'
import { collectNetworks, watchStreams } from '../simulation/system/wire.ts'
import { loadPeerRoutes } from '../tools/reference.ts'

const READERS = ['friend', 'tablet']
const STRANGERS = [...READERS, 'witness', 'relay']
/** The markers in what `Planted.share` shares. */
const SHARED = /^early (pin|value of a name|record of readings|(register|reading|series) of \w+)$/
/** `share all` covers pins, names, signals and spaces. A model has a name. */
const ALL_SHARED =
  /^(name( of (a model|a space|a signal|an oscillator).*)?|\w+ (pin|CID of a pin|value of a name|record of readings|(register|reading|series) of \w+))$/
/** These are encrypted on the cell's own disks, or never stored. */
const NOT_STORED = /webhook|file in a folder|subject|message of/
const routes = await loadPeerRoutes()

describe('the data of a cell', function () {
  this.timeout(3_600_000)
  this.bail(true)
  const [markers, networks] = [new Markers(), collectNetworks()]
  const libp2pOf = (node: string) => networks.get(node)!.libp2p
  let asking: { node: string; stranger: Stranger }[] = []
  let mesh: Household
  let planted: Planted
  let meshId: string

  /** Asks as a node of the cell for the ids that only such a node is told. */
  async function listIds() {
    const [node, desk] = [{ network: networkOf(libp2pOf('sensor')) }, libp2pOf('desk').peerId]
    const options = { signal: AbortSignal.timeout(5000) }
    const space = Buffer.from(spaceIdOf({ name: 'house', writers: ['home'] }), 'hex')
    const [{ ids }] = await Array.fromAsync(streamNode(node, desk, compareSpace, { space, prefixes: [''] }, options))
    const about = { peerId: `${desk}`, times: [0, 8e15] }
    const stretches = await callNode(node, desk, listStretches, { about }, options)
    const { cids } = await callNode(node, desk, roots, { signal: 'heat-desk' }, options)
    return { space, entries: ids, stretches, record: cids[0] }
  }

  async function betray(age: string) {
    const { record, ...ids } = await networks.get('sensor')!.act(listIds)
    await planted.markBlock(`${age} record of readings`, record)
    const { folder, version, ipns, stateRoot, job } = planted.made
    const address = ipns.match(/k51\w+/)[0]
    const key = Buffer.concat([Buffer.from('/ipns/'), CID.parse(address, base36).multihash.bytes])
    const cids = [...planted.cids.values()]
    return { ...ids, folder, version, stateRoot, job, tally: job, cids, ipns: { address, key }, signals: SIGNALS }
  }

  /** @param isThorough - also asks through the doors that no share opens */
  async function askEverything(age: string, isThorough = false): Promise<void> {
    const known = await betray(age)
    const topics = [...new Set(SITES.flatMap((site) => networks.get(site)!.topics))]
    async function ask(node: string, site: string): Promise<void> {
      const stranger = new Stranger(libp2pOf(node), libp2pOf(site).peerId, known)
      asking.push({ node, stranger })
      await Promise.all([
        stranger.askRoutes(routes.filter((route) => isThorough || isOpenToOtherCells(route))),
        stranger.askQueries(isThorough),
        stranger.askProtocols(meshId, isThorough),
      ])
      stranger.joinTopics(topics)
    }
    asking = []
    for (const site of SITES) await Promise.all(STRANGERS.map((node) => networks.get(node)!.act(() => ask(node, site))))
    await planted.speak(age)
    // Commands follow one answer with the next question, and store what they get.
    const lines = ['name get home/site', 'kv get shared/news --cell home', `cat ${planted.made.pin}`]
    lines.push(...SIGNALS.map((signal) => `signal export ${signal} --partial`))
    const type = (node: string, line: string) => mesh.kairos(node, ...line.split(' '), '--timeout', '3s')
    await Promise.all(READERS.flatMap((node) => lines.map((line) => type(node, line))))
    for (const node of STRANGERS) markers.searchDisk(node, mesh.stage.path(node))

    // A stranger that was banned, or whose questions make no sense, would learn nothing either.
    const outcomes = asking.flatMap(({ node, stranger }) =>
      [...stranger.outcomes].map(([door, codes]) => `${node} ${door}: ${[...codes]}`),
    )
    expect(outcomes.filter((line) => /E_PEER_|E_INTERNAL|RangeError|TypeError/.test(line))).to.deep.equal([])
  }

  /** Fails if a node has received, stored or been told of any marker but these. */
  function expectOnly(nodes: string[], allowed = /^$/): void {
    const labelOf = (cid: string) => [...planted.cids].find(([, one]) => one === cid)![0]
    const leaks = nodes.flatMap((node) => {
      const told = asking.flatMap((one) => (one.node === node ? [...one.stranger.telltales] : []))
      return [...Object.entries(markers.seenBy(node)), ...told.map(([cid, said]) => [labelOf(cid), said])]
        .filter(([label]) => !allowed.test(label))
        .map(([label, place]) => `${node} has "${label}" from ${place}`)
    })
    assert.ok(leaks.length === 0, leaks.join('\n'))
  }

  before(async () => {
    watchStreams((node, protocol, bytes) => {
      if (!STRANGERS.includes(node)) return
      markers.search(node, protocol, bytes)
      for (const one of asking) if (one.node === node) one.stranger.hear(protocol, bytes)
    })
    mesh = await Household.open()
    await mesh.did('desk', 'init', '--name', 'desk', '--profile', 'test')
    await mesh.did('desk', 'config', 'set', 'jobs.guest_seconds_per_day', '1h')
    await mesh.run('desk')
    await mesh.join('sensor', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue', 'found')
    await mesh.join('third', 'desk', '--cell', 'third', '--rights', 'issue', 'found')
    await mesh.admit('friend', 'desk')
    await mesh.join('tablet', 'friend', '--role', 'light', '--allow', 'all')
    for (const role of ['witness', 'relay']) await mesh.join(role, 'friend', '--role', role)
    meshId = (await mesh.json('desk', 'id')).meshId
    planted = new Planted(mesh, markers)
    await planted.create()
    await planted.fill('early')
    for (const site of SITES) for (const node of STRANGERS) await mesh.connect(node, site)
  })
  after(() => mesh.close())

  it('has no door through which the strangers cannot ask', () => {
    const open = routes.filter(isOpenToOtherCells).map(({ path }) => path.replace(PEER_PATH, ''))
    const served = SITES.flatMap((site) => libp2pOf(site).getProtocols()).map((id) => id.replace(meshId, 'MESH'))
    const params = Object.values(declaredTable('queries')).flatMap(({ params = [] }) => params)
    const topics = SITES.flatMap((site) => networks.get(site)!.topics).map((topic) => topic.split(meshId)[0])
    expect(ROUTES).to.have.all.keys(open)
    expect(PROTOCOLS).to.have.all.keys(...new Set([...declaredLimits('streams').keys(), ...served]))
    expect(QUERY_PARAMS).to.have.all.keys(...new Set(params))
    expect(GOSSIP).to.have.all.keys(...new Set([...declaredLimits('gossip').keys(), ...topics]))
  })

  it('reaches no node of a tenant, also while it is shared with a third cell', async () => {
    await mesh.did('desk', 'host', 'allow', 'friend', '--space', '1GiB')
    await planted.share('third')
    await askEverything('early', true)
    expectOnly(STRANGERS)
    for (const { stranger } of asking)
      for (const { path } of routes.filter((route) => !isOpenToOtherCells(route)))
        expect([...stranger.outcomes.get(path)!], path).to.deep.equal(['E_FORBIDDEN'])
    await mesh.did('desk', 'host', 'rm', 'friend', '--now', '--yes')
  })

  it('reaches the full and light nodes of another cell as far as it is shared', async () => {
    await planted.share('friend')
    await askEverything('early')
    expectOnly(READERS, SHARED)
    expectOnly(['witness', 'relay'])
    const shared = markers.labels.filter((label) => SHARED.test(label))
    for (const node of READERS) expect(markers.seenBy(node), node).to.have.all.keys(shared)
  })

  it('stays in the cell again when the sharing has ended', async () => {
    await planted.share('none')
    await planted.fill('late')
    await askEverything('late')
    expectOnly(READERS, SHARED)
    expectOnly(['witness', 'relay'])
    expect(asking.flatMap(({ stranger }) => [...stranger.telltales.values()])).to.deep.equal([])
  })

  it('has keys, topics, journals and folders that `share all` leaves in the cell', async () => {
    await mesh.did('desk', 'share', 'all', '--yes')
    await askEverything('late')
    expectOnly(READERS, ALL_SHARED)
    // The DHT announces the roots that the whole mesh may read, and every role keeps such records.
    expectOnly(['witness', 'relay'], /^\w+ (pin|CID of a pin|value of a name|record of readings)$/)
    for (const node of ['witness', 'relay'])
      expect(markers.seenBy(node), node).not.to.have.any.keys('early pin', 'late pin')
  })

  it('has all the markers that the strangers were searched for', () => {
    for (const node of SITES) markers.searchDisk('home', mesh.stage.path(node))
    expect(markers.seenBy('home')).to.include.all.keys(markers.labels.filter((label) => !NOT_STORED.test(label)))
  })
})
