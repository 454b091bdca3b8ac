// The real `askToStop` and `endFinishedLeases`, whose reads and writes of labels are let through one at a time.
import { hasRestarted, LEASE_LABEL, LEASE_MS, leaseOf } from '../../../node/extras/ops/maintenance/lease.ts'
import { endFinishedLeases } from '../../../node/extras/ops/maintenance/leases.ts'
import { askToStop, releaseLease } from '../../../node/extras/ops/maintenance/stop.ts'
import { cellOf, NOW } from '../../helpers/stop-source.ts'

const NODES = ['b', 'c']
const READ_AFTER = { enter: 'look', write: 'reread', leave: 'check' }

// The pauses between two tries are real, so they are made as short as possible.
Math.random = () => 0

/** A caller whose next call waits in `next`. */
function callerOf(shared, number) {
  const caller = { number, last: '', key: '', next: undefined, answer: 0, isHealthy: true, isBusy: false, wake() {} }
  const gate = (step, call) =>
    new Promise((resolve) => {
      caller.next = { step, take: () => resolve(call()) }
      caller.wake()
    })
  const source = {
    ...shared,
    status: async (peerId) => (peerId === 'a' && !caller.isHealthy ? undefined : shared.status(peerId)),
    members: () => gate(READ_AFTER[caller.last] ?? 'survey', shared.members),
    label(peerId, key, value) {
      const call = () => shared.label(peerId, key, value)
      if (key === LEASE_LABEL) return gate(value === null ? 'erase' : 'write', call)
      if (value !== null) caller.key = key
      // The model has no expired turn labels, so their removal is no step.
      return key === caller.key ? gate(value === null ? 'leave' : 'enter', call) : call()
    },
  }
  const ask = async () => {
    if (number === 0) return void (await endFinishedLeases(source, await source.members()))
    const question = { peer: NODES[Number(number === 2)], allowPause: false, dryRun: false }
    caller.answer = (await askToStop(source, question)).isStable ? 4 : 8
  }
  const until = (action) => new Promise((resolve) => ((caller.wake = resolve), action()))
  const begin = () => {
    Object.assign(caller, { last: '', isBusy: true })
    return until(() => ask().then(() => ((caller.isBusy = false), caller.wake())))
  }
  return Object.assign(caller, { begin, until })
}

export default async function run(dice, note) {
  let now = NOW
  const { source, labels } = cellOf({ now: () => now })
  const restarts = {}
  const startOf = (peerId) => restarts[peerId] ?? NOW - 1e9
  const { status } = source
  source.status = async (peerId) => ({ ...(await status(peerId)), uptimeSeconds: (now - startOf(peerId)) / 1000 })
  const callers = [0, 1, 2, 3].map((number) => callerOf(source, number))
  for (const caller of callers) await caller.begin()
  const leases = () => NODES.map((name) => leaseOf(labels[name][LEASE_LABEL]))
  const hasExpired = () =>
    leases().some((lease, at) => lease && (lease.untilMs <= now || hasRestarted(lease, startOf(NODES[at]))))
  const isInTurn = ({ next }) => next !== undefined && !['survey', 'enter', 'check'].includes(next.step)
  const hasTurnLabel = ({ key }) => NODES.some((name) => key in labels[name])
  const deadInTurn = []
  const restart = (node) => {
    restarts[NODES[node]] = now - 10
    note('restart', [node])
  }
  async function advance(caller, next) {
    const { number } = caller
    Object.assign(caller, { next: undefined, last: next.step, isHealthy: next.step !== 'check' || dice.chance(0.7) })
    await caller.until(next.take)
    const view = leases().reduce((sum, lease, at) => sum + (lease ? 1 << at : 0), caller.answer)
    note(next.step, next.step === 'check' ? [number, Number(caller.isHealthy)] : [number], view)
    if (number === 0 && !caller.isBusy) await caller.begin()
  }
  // Chance alone seldom gives this opening: the node restarts after one survey, and both callers then write its lease.
  if (dice.chance(0.2)) {
    await advance(callers[3], callers[3].next)
    restart(0)
    const rivals = [callers[1], callers[3]]
    for (const rival of rivals) while (rival.next.step !== 'check') await advance(rival, rival.next)
    const first = dice.pick(rivals)
    await advance(first, first.next)
  }
  let caller = callers[1]
  for (let count = 0; count < 250; count++, now++) {
    const node = leases().findIndex(Boolean)
    // A caller that waits to enter has read the clock for its turn label already.
    const isQuiet = callers.every((one) => !isInTurn(one) && one.next?.step !== 'enter')
    if (isQuiet && deadInTurn.length > 0) {
      now += 30_000
      for (const number of deadInTurn.splice(0)) note('lapse', [number])
    } else if (node >= 0 && !hasExpired() && isQuiet && dice.chance(0.2)) {
      now += LEASE_MS + 1000
      note('expire')
    } else if (node >= 0 && dice.chance(0.04)) {
      await releaseLease(source, NODES[node])
      note('release', [node])
    } else if (Object.keys(restarts).length === 0 && dice.chance(0.02)) restart(dice.whole(0, 1))
    if (dice.chance(0.3)) caller = dice.pick(callers)
    const { next, number } = caller
    if (next === undefined || (number === 0 && next.step === 'survey' && !hasExpired())) continue
    // A caller often waits outside its turn, so that another one changes the lease that it has seen.
    if (['enter', 'check'].includes(next.step) && dice.chance(0.8)) continue
    if (number > 0 && dice.chance(0.01)) {
      caller.next = undefined
      if (hasTurnLabel(caller)) deadInTurn.push(number)
      note('die', [number])
    } else await advance(caller, next)
  }
}
