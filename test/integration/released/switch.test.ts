import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { CID } from 'multiformats/cid'
import { decodeExport, readEpoch } from '../../../consensus/light/file.ts'
import { freePort } from '../../helpers/ports.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const TODAY = { arithmetic: 'sites', summaries: true, events: true, clocks: true }
const FOUR = ['alpha', 'beta', 'gamma', 'delta']
/** The validators of each store from before version 9, an old proof, and the reference that the mesh must end with. */
const STORES = {
  '6a3f853': [['one'], 'epoch.kairos', 'oscillator'],
  '5d40c5f': [['one'], 'epoch.kairos', 'oscillator'],
  '754b92c': [['one'], 'epoch.kairos', 'oscillator'],
  '1d45bbe': [['one', 'beta'], 'epoch.kairos', 'oscillator'],
  '0d9f658': [['one'], 'epoch.kairos', 'oscillator'],
  '0ff44b8': [['one'], 'island.proof', 'auto'],
  '69ccb81': [['one'], 'event.proof', 'auto'],
  '0b7743f': [['desk', 'friend'], 'clocks.proof', 'auto'],
}

describe('the switch of a stored chain to today’s rules', () => {
  let stage
  beforeEach(async () => (stage = await Stage.open()))
  afterEach(() => stage.close())

  const unpack = (archive) => execFileSync('tar', ['xzf', archive, '-C', stage.path()])
  const validatorsOf = (node) => stage.json(node, ['validators'])

  /** Starts the nodes with each other's addresses. */
  async function start(nodes, known = []) {
    const addresses = [...known]
    for (const node of nodes) {
      const listen = `/ip4/127.0.0.1/tcp/${await freePort()}`
      const env = {
        KAIROS_NETWORK_LISTEN: listen,
        KAIROS_NETWORK_BOOTSTRAP: addresses.join(','),
        KAIROS_GATEWAY_PORT: String(await freePort()),
        KAIROS_PASSPHRASE_FILE: stage.path('passphrase.txt'),
      }
      await stage.runApart(node, [], { env })
      addresses.push(`${listen}/p2p/${(await stage.json(node, ['id'])).peerId}`)
    }
    return addresses
  }

  /** Returns the policy of the switch, once an epoch has been signed under it. */
  async function awaitSwitch(node) {
    const { policy, height } = await eventually('the chain has switched', async () => {
      const now = await validatorsOf(node)
      return now.policy.reference !== undefined && now.policy.clocks && now
    })
    // The chain is quiet now, and a motion starts an epoch at once.
    await stage.did(node, ['validator', 'move', 'policy', 'doubleVote=remove'])
    await eventually('an epoch is signed under the new rules', async () => (await validatorsOf(node)).height > height)
    return policy
  }

  /** The switch waits for the members of a store that do not run here, and `doctor` names the motion that does not. */
  async function reachVersion9([first, ...others]) {
    const hasSwitched = async () => (await validatorsOf(first)).policy.version === 9
    const isAdvised = async () => (await stage.kairos(first, ['doctor', '--all'])).stdout.includes('policy version=9')
    await eventually('it has switched, or waits', async () => (await hasSwitched()) || isAdvised())
    const { id } = await stage.json(first, ['validator', 'move', 'policy', 'version=9'])
    for (const other of others)
      await eventually(`${other} votes`, async () => (await stage.kairos(other, ['validator', 'vote', id])).code === 0)
    await eventually('the chain has version 9', hasSwitched)
  }

  /** The checkpoint is that of the proof's own epoch, so that the test does not age with the trusting period. */
  async function verify(node, proof) {
    const { header, cid } = readEpoch(decodeExport(readFileSync(stage.path(proof))))
    const checkpoint = `${header.height}:${CID.decode(cid)}`
    const verified = await stage.json(node, ['epoch', 'verify', stage.path(proof), '--checkpoint', checkpoint])
    expect(verified.recomputed, proof).to.equal(true)
    return verified.epoch
  }

  async function verifyLatest(node) {
    rmSync(stage.path('latest.proof'), { force: true })
    await stage.did(node, ['epoch', 'export', 'latest', '-o', stage.path('latest.proof')])
    return verify(node, 'latest.proof')
  }

  for (const [release, [nodes, proof, reference]] of Object.entries(STORES))
    it(`comes by itself to the store of ${release}, whose proofs still verify`, async () => {
      unpack(storeOf(release))
      await start(nodes)
      const policy = await awaitSwitch(nodes[0])
      expect(policy).to.include({ ...TODAY, reference, idleEpochMs: 300_000 })
      await verify(nodes[0], proof)
      await verifyLatest(nodes[0])
      await reachVersion9(nodes)
      await verify(nodes[0], proof)
      await verifyLatest(nodes[0])
      expect((await stage.kairos(nodes[0], ['doctor', '--all'])).stdout).not.to.include('earlier release')
    })

  for (const release of ['5d40c5f', '0b7743f'])
    it(`carries the reports that four operators of ${release} had named when they were killed`, async () => {
      unpack(storeOf(release, 'four-operators.tgz'))
      // Two of four cannot decide an epoch, so the test sees the chain as it was stored.
      const addresses = await start(FOUR.slice(0, 2))
      const stored = await validatorsOf('alpha')
      expect(stored.policy).not.to.have.property('summaries')
      expect((await stage.kairos('alpha', ['doctor'])).stdout).to.match(/rules of an earlier release[^]*gamma/)
      await start(FOUR.slice(2), addresses)
      expect(await awaitSwitch('alpha')).to.include({ ...TODAY, reference: 'oscillator' })
      const next = await stage.json('delta', ['epoch', 'show', String(stored.height + 1)])
      expect(next.reportRows).to.have.length(4)
      expect((await verify('beta', 'reports.proof')).reports).to.equal(4)
      await eventually('all four sites count again', async () => {
        return (await stage.json('alpha', ['epoch', 'show'])).decision?.reporting === 1
      })
      await eventually('it has version 9 by itself', async () => (await validatorsOf('gamma')).policy.version === 9)
      await verifyLatest('gamma')
    })
})
