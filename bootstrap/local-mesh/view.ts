import type { SyncOverview } from '../../node/sensing/coherence/overview/schema.ts'
import { describeGlobal, describeRow, formatT } from '../../node/sensing/coherence/overview/words.ts'
import { cellsOf } from './cells.ts'
import { endOf, type LocalMesh, type RunningNode } from './mesh.ts'
import { NODES } from './plan.ts'
import { LATE_HOURS, paceHzOf, rhythmHzOf } from './replay.ts'
import type { Sight } from './story.ts'

const HEAD = 'NODE    ROLE    CELL  PINS  T_SYNC'
/** The commands stand in a column of their own, where the terminal has room for that. */
const SIGHT_WIDTH = 42
const MAX_COLUMNS = 80

type Seen = Pick<LocalMesh, 'running' | 'sync'>

const nameOf = (sensor: string): string => NODES.find((node) => node.sensor === sensor)!.name

/** Says what the sites do, including what is staged. */
export function introductionOf(daysPerSecond: number): string[] {
  const speed = daysPerSecond === 1 ? 'a day' : `${daysPerSecond} days`
  const gain = paceHzOf('fast', daysPerSecond) / rhythmHzOf(daysPerSecond) - 1
  return [
    `Seven sites replay Seattle’s temperature at ${speed} a second, and compare it.`,
    `${nameOf('late')} is ${LATE_HOURS} hours late, which does not matter. ${nameOf('fast')} replays ${Number((100 * gain).toPrecision(2))} % faster.`,
  ]
}

/** @param program - how the reader starts `kairos` for the first node */
export function sightLine({ text, command }: Sight, program: string): string {
  if (command === undefined) return text
  const line = `${`${text} `.padEnd(SIGHT_WIDTH)}${program} ${command}`
  return line.length <= MAX_COLUMNS ? line : `${text}\n  ${program} ${command}`
}

/** One row a node, then T_global. All values of T come from one answer, so that they cannot contradict each other. */
export function table({ running, sync }: Seen): string {
  return [HEAD, ...running.map((one) => nodeRow(one, sync)), ...globalLines(sync), ...slipLines(sync)].join('\n')
}

function nodeRow(running: RunningNode, sync: SyncOverview | undefined): string {
  const { node, view } = running
  const label = node.name.padEnd(8) + node.role.padEnd(8) + node.cell.padEnd(6)
  const end = endOf(running)
  if (end !== undefined) return `${label}ended (${end})`
  if (view === undefined) return `${label}does not answer`
  const pins = (view.status.pins === null ? '-' : String(view.status.pins.pinned)).padStart(4)
  const row = sync?.nodes.find(({ name }) => name === node.name)
  const state = node.sensor === null ? 'has no sensor' : row === undefined ? 'unknown' : describeRow(row)
  return `${label}${pins}${formatT(row?.tSync).padStart(8)}  ${state}`
}

function globalLines(sync: SyncOverview | undefined): string[] {
  if (sync === undefined) return ['T_global is unknown, because no node answers.']
  if (sync.signed === null) return [`T_global is ${describeGlobal(sync)}`]
  const { tGlobal, isLocked, weightInStep, count } = sync.signed
  // The count of operators would not fit the weight while only some sites of alpha are in step.
  const isWhole = count !== null && Math.abs(count.inStep / count.of - weightInStep) < 0.01
  // The agreed frequency would make the line too long.
  const signed = { ...sync.signed, frequencyHz: null, count: isWhole ? count : null }
  const line = `T_global ${formatT(tGlobal)} ${describeGlobal({ ...sync, signed })}`
  if (isLocked && countSlipped(sync) === 0) return [line]
  const inStep = sync.nodes.filter(({ state }) => state === 'in-step').length
  return [line, `  That epoch is some seconds old. Sites in step now: ${inStep} of 7.`]
}

/** Counts the sites that replay at the right pace, and yet are not in step. */
function countSlipped({ nodes }: SyncOverview): number {
  return nodes.filter(({ name, state }) => name !== nameOf('fast') && /^(out-of-step|silent)$/.test(state)).length
}

function slipLines(sync: SyncOverview | undefined): string[] {
  if (sync === undefined || countSlipped(sync) === 0) return []
  return [`Only ${nameOf('fast')} slips on purpose. Others do so while this machine is too busy.`]
}

/** Says what changed since the last look: for logs and terminals that cannot be redrawn. */
export class Changes {
  readonly #last = new Map<string, string>();

  *since(mesh: Seen): Generator<string> {
    const { sync } = mesh
    for (const row of sync?.nodes ?? [])
      if (this.#changed(`node ${row.name}`, row.state)) yield `${row.name} is ${describeRow(row)}`
    for (const line of slipLines(sync)) if (this.#changed('slip', line)) yield line
    const { isLocked, weightInStep } = sync?.signed ?? {}
    if (sync !== undefined && this.#changed('mesh', `${isLocked} ${weightInStep?.toFixed(2)}`)) yield* globalLines(sync)
    for (const { name, leader } of cellsOf(mesh.running)) {
      const isKnown = this.#last.has(`cell ${name}`)
      if (leader !== null && this.#changed(`cell ${name}`, leader) && isKnown) yield `cell ${name} is led by ${leader}`
    }
  }

  #changed(key: string, value: string): boolean {
    const before = this.#last.get(key)
    this.#last.set(key, value)
    return before !== value
  }
}
