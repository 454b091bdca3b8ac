// The real `OwnReports` of a site, and the real `ChainPace` and `EpochApplication` of a validator. The run passes their messages.
import { EpochApplication, extensionCodec } from '../../../consensus/chain/index.ts'
import { moveJudge } from '../../../consensus/chain/pace.ts'
import { ChainPace } from '../../../node/mesh/chain/pace.ts'
import { OwnReports } from '../../../node/sensing/coherence/reports/own-reports.ts'
import { reportIn } from '../../../protocols/phase/index.ts'
import { CREATED, TestMesh } from '../../unit/consensus/chain/mesh.ts'

const TICK_MS = 12_000
const UNIT = 2 ** 29

class Chain {
  mesh = new TestMesh({ a: 1 }, {}, 3)
  disk = new Map()
  now = CREATED
  value = 1
  counted = 0
  hasHeard = false

  constructor() {
    const { mesh } = this
    const now = () => this.now
    mesh.state = { ...mesh.state, policy: { ...mesh.state.policy, epochMs: 1000, idleEpochMs: 3_600_000 } }
    const store = { commit: async () => {} }
    this.validator = new EpochApplication({ state: mesh.state, certificate: null, ports: mesh.ports, store, now })
    const onWanted = (height) => (this.validator.awaited = height)
    this.pace = new ChainPace({ clock: { now }, state: () => mesh.state, onWanted })
  }

  get t() {
    return [this.value * UNIT, 0]
  }

  change() {
    this.value = 3 - this.value
  }

  tick() {
    this.now += TICK_MS
  }

  async restart() {
    const { mesh, disk } = this
    this.site = new OwnReports({
      store: {
        get: async (key) => disk.get(key),
        put: async (key, value, { sync = true } = {}) => sync && disk.set(key, value),
      },
      byEpoch: true,
      reference: () => 'oscillator',
      now: () => this.now,
      policy: () => mesh.state.policy,
      present: () => ({ t: this.t }),
      make: (stamp) => ({ ...stamp, time: this.now, periodMs: 1000, sync: this.t }),
      sign: async ({ sync, epoch, seq }) => mesh.report(mesh.nodes[0], sync, epoch, seq, 5),
      open: reportIn,
    })
    await this.site.open(mesh.state.height + 1)
  }

  speakUnheard() {
    return this.site.of(this.mesh.state.height + 1)
  }

  async speak() {
    const { mesh, pace, validator } = this
    const { bytes, report } = await this.speakUnheard()
    this.hasHeard = true
    if (report.epoch === 0) return pace.wake(3)
    validator.reports.put(mesh.summary('a', mesh.nodes, [bytes]))
    if (moveJudge(mesh.state.policy, Infinity)(report.sync, this.t)) pace.wake()
  }

  async decideAnyway() {
    const { mesh, validator } = this
    const { value, header } = mesh.advance({ extension: () => extensionCodec.decode(validator.extension()) })
    await validator.commit({ value, bytes: mesh.finals.at(-1).bytes }, mesh.certificate)
    Object.assign(this, { counted: header.t[0] / UNIT, hasHeard: false })
  }

  decide = this.decideAnyway
}

const STEPS = ['change', 'tick', 'tick', 'tick', 'restart', 'speakUnheard', 'decideAnyway', ...Array(8).fill('speak')]

export default async function run(dice, note) {
  const chain = new Chain()
  await chain.restart()
  for (let count = 0; count < 80; count++) {
    const step = chain.validator.isBusy && chain.hasHeard && dice.chance(0.5) ? 'decide' : dice.pick(STEPS)
    await chain[step]()
    note(step, [], Number(chain.validator.isBusy) + 2 * chain.counted)
  }
}
