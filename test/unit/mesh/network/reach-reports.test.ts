import { expect } from 'chai'
import { checkNetwork } from '../../../../node/mesh/network/checks.ts'
import { observeReach } from '../../../../node/mesh/network/metrics.ts'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'

const HIDDEN = {
  reachability: 'hidden',
  relays: ['server'],
  reservations: 0,
  links: { direct: 1, punched: 0, relayed: 0 },
}
const SERVER = { name: 'server', connected: true, link: 'direct' }

describe('what doctor says about the network', () => {
  async function doctor(summary: object, { peers = [SERVER], enabled = true, portMapping = undefined } = {}) {
    const network = { reachSummary: () => ({ ...HIDDEN, ...summary }), peers: async () => peers, portMapping }
    const findings = await checkNetwork({
      network: { ...network, missingAddresses: async () => [] },
      config: { network: { relay: { enabled } } },
    })
    return Object.fromEntries(findings.map(({ check, ...finding }) => [check, finding]))
  }

  it('names the relays of a hidden node and counts its links, without advice', async () => {
    expect(await doctor({})).to.deep.equal({
      reachability: { ok: true, message: 'hidden: members reach it through server' },
      links: { ok: true, message: '1 direct' },
    })
  })

  it('gives a remedy to a hidden node without a relay, unless it is alone or has turned relays off', async () => {
    const { reachability } = await doctor({ relays: [] })
    expect(reachability.message).to.include('it has no relay')
    expect(reachability.remedy).to.include('public host').and.include('network.upnp')
    for (const setting of [{ peers: [] }, { enabled: false }])
      expect((await doctor({ relays: [] }, setting)).reachability).not.to.have.property('remedy')
  })

  it('names the members that are reached only through a relay', async () => {
    const peers = [SERVER, { name: 'laptop', connected: true, link: 'relayed' }]
    const { links } = await doctor({ links: { direct: 1, punched: 0, relayed: 1 } }, { peers })
    expect(links.message).to.equal('1 direct, 1 relayed; the link to laptop ends when its relay stops')
    expect(links.remedy).to.include('forward the TCP port')
  })

  it('fails when port mapping is turned on and does not work', async () => {
    const findings = await doctor({}, { portMapping: { state: 'failed', reason: 'no router answers' } })
    expect(findings['port mapping']).to.include({ ok: false, message: 'no port is mapped: no router answers' })
  })
})

describe('the metrics of reachability', () => {
  it('follow the node from one scrape to the next', async () => {
    const metrics = createMetrics()
    let summary = HIDDEN
    observeReach(metrics, { reachSummary: () => summary, libp2p: { services: {} } as never })
    const aboveZero = async () => (await metrics.scrape()).match(/(?<=^kairos_network_)\S+ [1-9]\d*$/gm)
    expect(await aboveZero()).to.deep.equal([
      'reachability_ratio{state="hidden"} 1',
      'links_entries{kind="direct"} 1',
      'relays_entries 1',
    ])
    summary = { reachability: 'public', relays: [], reservations: 3, links: { direct: 0, punched: 2, relayed: 4 } }
    expect(await aboveZero()).to.deep.equal([
      'reachability_ratio{state="public"} 1',
      'links_entries{kind="punched"} 2',
      'links_entries{kind="relayed"} 4',
      'reservations_entries 3',
    ])
  })
})
