/** Sites record readings and hand them in, and operators erase some. Each reading has a value that no other has. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DAY_MS, Period } from '../period.ts'
import { typeOrder } from '../orders.ts'
import type { Feature, Node, Receipt } from '../types.ts'
import { canWrite, explain, isFull, isRunning, type World } from '../world.ts'

const RECORD = '{node} receives {4..20} readings of {heat|rooms}'
const ERASE = '{node} erases readings of {node}'
/** The default of an hour is longer than a run. */
const HAND_IN_S = 20
const HOUR_MS = 3_600_000
const FIRST_READING_MS = Date.UTC(2020, 0)
const SIGNALS = {
  heat: { keepDays: 3650, hasSeries: false },
  noise: { keepDays: 30, hasSeries: false },
  rooms: { keepDays: 3650, hasSeries: true },
}

interface Reading {
  atMs: number
  value: number
  room: string
  period: Period
  /** An `open` reading may be in an export or not. */
  fate: 'sent' | 'kept' | 'erased' | 'open'
  /** Of the hand-in or the erasure. Without it, a kept reading may be only in the backlog. */
  receipt?: Receipt
  /** It lies in a span that was erased before. */
  isCorrection?: boolean
  /** It was erased while its site was away, so the site must prove what came after the erasure. */
  isOrderedByTime?: boolean
  /** The run that accepted such a correction. The proof may end with it. */
  process?: Node['process']
}

/** Each site has signals of its own, so that the lost blocks of one do not fail the export of another. */
interface Signal {
  name: string
  site: Node
  keepDays: number
  hasSeries: boolean
  readings: Reading[]
  isAdded?: boolean
  /** The cell has always been able to keep two copies of each block. */
  isRedundant: boolean
  /** The full nodes that have lost data since the last checks, and since the signal began. */
  lostHolders: Set<Node>
  mayLackBlocks?: boolean
}

const formatTime = (ms: number): string => new Date(ms).toISOString()
const formatValues = (readings: Reading[]): string => readings.map(({ value }) => value).join(', ')

export function createFeature(world: World): Feature {
  const signals = new Map<string, Signal>()
  /** These nodes may lose whatever they still accept. */
  const doomed = new Set<Node>()
  const wrongClocks = new Set<Node>()
  let [batches, values] = [0, 0]
  world.env['KAIROS_READINGS_HAND_IN_S'] = String(HAND_IN_S)

  const signalsAt = (site: Node): Signal[] => [...signals.values()].filter((signal) => signal.site === site)
  const findSignal = (site: Node, fate: string) =>
    signalsAt(site).find(({ readings }) => readings.some((one) => one.fate === fate))
  const findBacklog = ({ readings }: Signal) => readings.filter((one) => /sent|kept/.test(one.fate) && !one.receipt)
  const isSound = (node: Node): boolean =>
    node.kind === 'voter' && !node.isBusy && !node.mayBeOut && !node.isDamaged && !node.machine.disk.faultyPaths
  const hasTwoHolders = ({ cell }: Node): boolean => world.fullNodes(cell).filter(isSound).length >= 2

  function openSignal(site: Node, noun: string): Signal {
    const name = `${noun}-${site.id}`
    if (!signals.has(name))
      signals.set(name, {
        ...SIGNALS[noun],
        name,
        site,
        readings: [],
        lostHolders: new Set(),
        isRedundant: hasTwoHolders(site),
      })
    return signals.get(name)!
  }

  async function push({ site, name, hasSeries }: Signal, readings: Reading[]): Promise<boolean> {
    const body = readings.map((one) => `air${hasSeries ? `,room=${one.room}` : ''} v=${one.value} ${one.atMs}`)
    const path = `/api/v2/write?bucket=${name}&precision=ms`
    const answer = await world.request(site, path, { method: 'POST', body: body.join('\n') })
    const outcome = answer ? `${answer.status} ${answer.text}` : 'no answer'
    world.note(`${site.id}: a sensor pushes ${formatValues(readings)} to ${name} # ${outcome}`, true)
    return answer?.status === 204
  }

  async function importFile({ site, name, hasSeries }: Signal, readings: Reading[]): Promise<boolean> {
    const file = join(world.system.root, `${world.numbered('logger')}.csv`)
    writeFileSync(file, `time,value\n${readings.map(({ atMs, value }) => `${formatTime(atMs)},${value}\n`).join('')}`)
    const tags = hasSeries ? ' --tag measurement=air --tag field=v --tag room=hall' : ''
    return (await world.type(site, `signal import ${name} ${file}${tags} --timeout 20s`)).ok
  }

  async function record(signal: Signal, how: string, places: Partial<Reading>[]): Promise<void> {
    const { site, name, keepDays, hasSeries } = signal
    // A node that is on its way out hands in only the signals that it had before.
    const isLate = site.mayBeOut && !signal.isAdded
    if (!signal.isAdded)
      await world.type(site, `signal add ${name} --push --${hasSeries ? 'series' : 'level'} --keep ${keepDays}d`)
    const [period, fate] = [new Period(world, keepDays * DAY_MS), isLate || doomed.has(site) ? 'open' : 'sent']
    const readings = places.map((place) => ({ room: 'hall', period, fate, value: ++values, ...place }) as Reading)
    signal.readings.push(...readings)
    signal.isAdded = await (how === 'imports' ? importFile : push)(signal, readings)
    for (const one of readings) one.fate = signal.isAdded && one.fate === 'sent' ? 'kept' : 'open'
  }

  function recordBatch(signal: Signal, how: string, length: number): Promise<void> {
    const fromMs = FIRST_READING_MS + 7 * HOUR_MS * batches++
    const place = (_, at: number) => ({ atMs: fromMs + 1000 * at, room: how !== 'imports' && at % 2 ? 'loft' : 'hall' })
    return record(signal, how, Array.from({ length }, place))
  }

  /** The span cuts through a segment, and in a signal with series the erasure names only one of them. */
  async function erase(at: Node, { name, hasSeries, readings }: Signal): Promise<void> {
    // The newest batch is the most likely to be in a backlog.
    const kept = readings.filter(({ fate }) => fate === 'kept')
    const { atMs: fromMs, room } = kept.find(({ period }) => period === kept.at(-1)!.period)!
    const toMs = fromMs + 3000
    const isNamed = (one: Reading) => one.atMs >= fromMs && one.atMs < toMs && (!hasSeries || one.room === room)
    const named = readings.filter((one) => isNamed(one) && one.fate === 'kept')
    // No correction may begin in this span before the erasure has ended.
    for (const one of readings.filter(isNamed)) one.fate = 'open'
    const span = `--from ${formatTime(fromMs)} --to ${formatTime(toMs)}${hasSeries ? ` --where room=${room}` : ''}`
    const { ok, json } = await world.type(at, `signal erase ${name} ${span} --yes --timeout 60s`)
    if (!ok) return
    const isOrderedByTime = json.sites.some(({ isPending }) => isPending)
    const receipt = await world.acknowledge(at)
    for (const one of named) Object.assign(one, { fate: 'erased', receipt, isOrderedByTime })
  }

  async function correct(signal: Signal, how: string): Promise<void> {
    const { atMs, room, isOrderedByTime } = signal.readings.findLast(({ fate }) => fate === 'erased')!
    await record(signal, room === 'hall' ? how : 'receives', [
      { atMs, room, isOrderedByTime, isCorrection: true, process: signal.site.process },
    ])
  }

  async function isHandedIn(site: Node): Promise<boolean> {
    const answer = await world.request(site, '/metrics')
    return answer?.status === 200 && !/^kairos_readings_backlog_bytes [1-9]/m.test(answer.text)
  }

  function onLoss(node: Node): void {
    doomed.add(node)
    for (const one of signalsAt(node).flatMap(findBacklog)) one.fate = 'open'
    for (const signal of signals.values()) {
      if (signal.site.cell !== node.cell || !isFull(node)) continue
      if (signal.lostHolders.has(node)) continue
      signal.lostHolders.add(node)
      signal.mayLackBlocks ||= !signal.isRedundant
      signal.isRedundant = false
    }
  }

  /** @returns the values of an export, or why it has failed */
  async function exportValues(at: Node, { name, site }: Signal): Promise<number[] | string> {
    const answer = await world.ask(at, `signal export ${name} --partial --timeout 30s`)
    const isFormer = site.state === 'retired' && isFull(site) && site.cell === at.cell && !site.cell.hadAccident
    if (isFormer && answer.stderr.includes('has handed in readings only up to'))
      return `it waits for the former ${site.id}`
    if (answer.ok) return answer.rows.map(({ value }) => value)
    return /E_NOT_KEPT|E_READINGS_NONE/.test(answer.stderr) ? [] : explain(answer)
  }

  function compare({ name, readings }: Signal, found: number[]): void {
    const report = (check: string, wrong: Reading[]): void => {
      if (wrong.length > 0) world.report(check, `${formatValues(wrong)} of ${name}`)
      for (const one of wrong) one.fate = 'open'
    }
    const present = readings.filter(({ value }) => found.includes(value))
    if (present.length !== found.length)
      world.report('an export repeats or invents a reading', `${name} has ${found.join(', ')}`)
    const missing = readings.filter((one) => one.fate === 'kept' && one.period.isRunning && !present.includes(one))
    const wrongByCheck = {
      'an erased reading returns': present.filter(({ fate }) => fate === 'erased'),
      'an expired reading stays': present.filter(({ fate, period }) => fate === 'kept' && period.isOver),
      'an erasure takes a later reading': missing.filter(({ isCorrection }) => isCorrection),
    }
    for (const [check, wrong] of Object.entries(wrongByCheck)) report(check, wrong)
    const lost = missing.filter(({ isCorrection }) => !isCorrection)
    if (lost[0]?.receipt) world.reportLost(lost[0].receipt, `an export lacks ${formatValues(lost)} of ${name}`)
    else report('an acknowledged reading is lost', lost)
  }

  /** The list also counts expired readings, and leaves out those that came again after their segment was lost. */
  async function checkCount(at: Node, { name, readings }: Signal, exported: number): Promise<void> {
    const isCertain = readings.every(({ fate, period }) => fate !== 'open' && period.isRunning)
    if (!isCertain || !readings.some(({ fate }) => fate === 'erased')) return
    const answer = await world.request(at, `/api/v1/readings/${name}/series`)
    if (answer?.status !== 200) return
    const listed = JSON.parse(answer.text).series.reduce((sum, one) => sum + one.readings, 0)
    if (listed > exported) world.report('a list counts erased readings', `${name} lists ${listed} and has ${exported}`)
  }

  function excuseRestart(signal: Signal): void {
    for (const one of findBacklog(signal))
      if (one.isOrderedByTime && one.process !== signal.site.process) one.fate = 'open'
  }

  async function checkSignal(signal: Signal): Promise<void> {
    const { name, site, readings } = signal
    const [at] = world.fullNodes(site.cell)
    for (const one of readings)
      if (one.receipt ? !world.ledger.owes(one.receipt) : site.cell.isRecovered) one.fate = 'open'
    // The site's own clock may cost a correction, but never saves an erased reading.
    const isMisdated = [...wrongClocks].some((one) => one !== site && isFull(one))
    for (const one of readings)
      if (one.isOrderedByTime && (isMisdated || (one.fate === 'kept' && wrongClocks.has(site)))) one.fate = 'open'
    excuseRestart(signal)
    // A recovery may go back to an index that only a former member had.
    signal.mayLackBlocks ||= site.cell.isRecovered && [...doomed].some((one) => one.cell === site.cell && isFull(one))
    let found: number[] | string = []
    await world.within(90, async () => {
      const isDrained = site.state !== 'member' || (await isHandedIn(site))
      return Array.isArray((found = isDrained ? await exportValues(at, signal) : 'the backlog is not handed in'))
    })
    if (!Array.isArray(found)) {
      // The backlogs of a site's signals are counted together.
      if (!signalsAt(site).some(({ mayLackBlocks }) => mayLackBlocks))
        world.report('readings cannot be exported', `${name} at ${at.id}: ${found}`)
      for (const one of readings) one.fate = 'open'
      return void (await world.type(at, `signal forget ${name} ${site.peerId} --yes`))
    }
    compare(signal, found)
    await checkCount(at, signal, found.length)
    const receipt = await world.acknowledge(at)
    for (const one of findBacklog(signal)) one.receipt = receipt
    for (const { period } of readings) period.confirm()
  }

  return {
    work: { readings: 3 },
    actions: {
      '{node} {receives|receives|imports} {4..20} readings of {heat|rooms|rooms|noise}': {
        kind: 'readings',
        weight: 3,
        allows: canWrite,
        run: (site, how, count, noun) => recordBatch(openSignal(site, noun), how, count),
      },
      '{node} hands in its readings': {
        kind: 'readings',
        needs: [RECORD],
        allows: (site) => isRunning(site) && signalsAt(site).flatMap(findBacklog).length > 0,
        async run(site) {
          const waiting = signalsAt(site).flatMap(findBacklog)
          const acknowledged = waiting.filter(({ fate }) => fate === 'kept')
          if (!(await world.within(2 * HAND_IN_S, () => isHandedIn(site))) || site.cell.isRecovered) return
          const receipt = world.ledger.record(site.cell)
          for (const one of acknowledged) one.receipt ??= receipt
        },
      },
      '{node} removes a signal': {
        kind: 'readings',
        needs: [RECORD],
        allows: (site) => isRunning(site) && signalsAt(site).some(({ isAdded }) => isAdded),
        run(site) {
          const signal = signalsAt(site).find(({ isAdded }) => isAdded)!
          signal.isAdded = false
          return world.type(site, `signal rm ${signal.name}`)
        },
      },
      '{node} erases readings of {node}': {
        kind: 'readings',
        needs: [RECORD],
        weight: 4,
        allows: (at, site) => isFull(at) && isRunning(at) && at.cell === site.cell && findSignal(site, 'kept'),
        run: (at, site) => erase(at, findSignal(site, 'kept')!),
      },
      '{node} corrects an erased reading': {
        kind: 'readings',
        needs: [RECORD, ERASE],
        weight: 2,
        allows: (site) => isRunning(site) && findSignal(site, 'erased'),
        run: (site) => correct(findSignal(site, 'erased')!, 'receives'),
      },
      '{node} imports a correction': {
        kind: 'readings',
        needs: [RECORD, ERASE],
        allows: (site) => isRunning(site) && findSignal(site, 'erased'),
        run: (site) => correct(findSignal(site, 'erased')!, 'imports'),
      },
    },
    remedies: {
      'signal forget': {
        applies: ({ action }) => signals.get(action.args[0])?.mayLackBlocks,
        follow(order) {
          for (const one of signals.get(order.action.args[0])!.readings) one.fate = 'open'
          return typeOrder(world, order)
        },
      },
    },
    // The disk works again by now, and a site notices that with the sensor's next reading.
    async review() {
      for (const signal of signals.values()) {
        const { findings = [] } = (await world.get(signal.site, 'doctor')) ?? {}
        if (findings.some(({ ok, check }) => !ok && check === `readings of ${signal.name}`))
          await recordBatch(signal, 'receives', 1)
      }
    },
    onLoss,
    async afterStep() {
      for (const node of world.nodes) if (node.machine.clockErrorMs !== 0) wrongClocks.add(node)
      for (const signal of signals.values()) excuseRestart(signal)
      for (const signal of signals.values()) signal.isRedundant &&= hasTwoHolders(signal.site)
    },
    async check() {
      for (const signal of signals.values()) if (!signal.site.cell.isGone) await checkSignal(signal)
      for (const { lostHolders } of signals.values()) lostHolders.clear()
      doomed.clear()
    },
  }
}
