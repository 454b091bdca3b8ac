import { expect } from 'chai'
import { WitnessVisits } from '../../../../node/records/journal/visits.ts'
import { inFull } from '../../../helpers/in-full.ts'

const NEVER = new AbortController().signal

function siteOf(self: string, witnessCount: number, isSigning: (peerId: string) => boolean = () => true) {
  const site = { dialled: [] as string[], signed: new Set<string>(), witnessCount }
  const visits = new WitnessVisits({
    self,
    witnesses: async () => Array.from({ length: site.witnessCount }, (_, at): any => ({ peerId: `witness-${at}` })),
    isConnected: () => false,
    hasSigned: (peerId) => site.signed.has(peerId),
    async dial({ peerId }) {
      site.dialled.push(peerId)
      if (!isSigning(peerId)) return
      site.signed.add(peerId)
      visits.signedBy(peerId)
    },
    onFailure: (error) => expect.fail(String(error)),
    visitMs: 1,
  })
  return Object.assign(site, { visits })
}

describe('the visits of a site to witnesses', () => {
  inFull.it('cost each site two dials, and spread the sites of a cell over all witnesses', async () => {
    const sites = Array.from({ length: 1000 }, (_, at) => siteOf(`site-${at}`, 10))
    for (const { visits } of sites) await visits.round(NEVER)
    expect(sites.every(({ dialled }) => dialled.length === 2)).to.equal(true)
    const loads = [
      ...Map.groupBy(
        sites.flatMap(({ dialled }) => dialled),
        String,
      ).values(),
    ]
    expect(loads).to.have.length(10)
    for (const load of loads) expect(load.length).to.be.within(150, 250)
  })

  it('stay with the witnesses that have signed when others join', async () => {
    const site = siteOf('site', 2)
    await site.visits.round(NEVER)
    site.witnessCount = 50
    await site.visits.round(NEVER)
    expect(site.dialled.slice(2)).to.have.members(['witness-0', 'witness-1'])
  })

  it('end after four witnesses that do not sign, which doctor reports', async () => {
    const { visits, dialled } = siteOf('site', 50, () => false)
    await visits.round(NEVER)
    expect(dialled).to.have.length(4)
    expect(visits.checks()[0].message).to.include('no witness signed')
  })
})
