// Two real `Summariser`s answer the proposals of a third member, and a real `EpochApplication` votes on the result.
import { DOMAIN, EpochApplication, extensionCodec, hex } from '../../../consensus/chain/index.ts'
import { rosterOf } from '../../../consensus/chain/site-reports.ts'
import { Summariser } from '../../../consensus/chain/summaries/summariser.ts'
import { compareSiteReports, summariesIn, summarise, summaryCodec } from '../../../consensus/chain/summaries/summary.ts'
import { siteReport } from '../../../node/mesh/chain/epochs/epoch-ports.ts'
import { reportIn } from '../../../protocols/phase/index.ts'
import { sha256 } from '../../../protocols/shared/sha256.ts'
import { CREATED, keysOf, TestMesh, TestNode } from '../../unit/consensus/chain/mesh.ts'

/** A report may be 420 s old. */
const TICK_MS = 300_000
const SITES = ['one', 'two'].map((name) => new TestNode('a', name))
const ROSTER = rosterOf(keysOf(SITES))

class Epoch {
  mesh = new TestMesh({ a: 3 }, {}, 3)
  members = this.mesh.operator('a').members.map((key) => this.mesh.node(key))
  reports = SITES.map((site) => this.mesh.report(site, [2 ** 30, 0], 1, 1, 5)).map((one) =>
    siteReport(reportIn(one), one),
  )
  now = CREATED
  made = []
  held = [new Set(), new Set()]
  signers = SITES.map(() => new Set([this.members[0]]))
  named = undefined

  constructor(note) {
    const { state } = this.mesh
    this.mesh.state = { ...state, policy: { ...state.policy, idleEpochMs: TICK_MS } }
    this.note = (step, args = [], counted = 0) => note(step, args, (this.named?.summary.size ?? 0) + 8 * counted)
    this.restart()
  }

  restart() {
    const { state, ports } = this.mesh
    this.validator = new EpochApplication({ state, ports, certificate: null, now: () => this.now })
    if (this.named !== undefined) this.validator.reports.restore(this.named.bytes)
    this.note('restart')
  }

  hear(member, site, isOld) {
    if (this.made[site] === undefined) {
      this.made[site] = isOld ? CREATED - 2 * TICK_MS : this.now
      this.note('report', [site, Number(isOld)])
    }
    this.held[member].add(site)
    this.note('hear', [member, site])
  }

  async propose(member, last) {
    const [self, told] = [this.members[member + 1], []]
    const summariser = new Summariser({
      cell: 'a',
      self: self.key,
      // The monotonic clock stands still, so this member's turn to propose never comes.
      clock: { now: () => 0, after: () => () => {} },
      timeOfDay: () => this.now,
      state: () => this.mesh.state,
      roster: () => ROSTER,
      isConnected: () => true,
      sign: async (body) => self.sign(DOMAIN.summary, body),
      tell: ({ type }) => told.push(type),
    })
    for (const site of this.held[member]) summariser.report({ ...this.reports[site], time: this.made[site] })
    const reports = this.reports.slice(0, last + 1).sort(compareSiteReports)
    const hash = sha256(summaryCodec.encode(summarise({ mesh: this.mesh.mesh, cell: 'a', roster: ROSTER }, reports)))
    const digests = reports.map(({ bytes }) => sha256(bytes))
    summariser.receive(this.members[0].key, { type: 'proposal', epoch: 1, hash, digests })
    await new Promise(setImmediate)
    if (told.includes('share')) this.signers[last].add(self)
    this.note('propose', [member, last, Number(told.includes('share'))])
  }

  publish(last) {
    const reports = this.reports.slice(0, last + 1).map(({ bytes }) => bytes)
    this.validator.reports.put(this.mesh.summary('a', SITES, reports, [...this.signers[last]]))
    this.note('publish', [last])
  }

  vote() {
    const extension = extensionCodec.decode(this.validator.extension())
    this.named = extension.reports.map(([, digest]) => this.validator.reports.find(hex(digest)))[0]
    this.note('vote')
    return extension
  }

  decide() {
    const extension = this.vote()
    this.mesh.advance({ extension: () => extension })
    this.note('decide', [], summariesIn(this.mesh.mesh, this.mesh.advance().reports)[0]?.size)
  }
}

export default async function run(dice, note) {
  const epoch = new Epoch(note)
  for (let count = 0; count < 50; count++) {
    const [throwOf, member, site] = [dice.next(), dice.whole(0, 1), dice.whole(0, 1)]
    if (throwOf < 0.2) epoch.hear(member, site, dice.chance(0.2))
    else if (throwOf < 0.45) await epoch.propose(member, site)
    else if (throwOf < 0.65) epoch.publish(site)
    else if (throwOf < 0.9) epoch.vote()
    else if (throwOf < 0.96) epoch.restart()
    else {
      epoch.now += TICK_MS
      epoch.note('tick')
    }
  }
  epoch.decide()
}
