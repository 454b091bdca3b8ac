import type { GlobalCoherence } from '../../node/app/start/operations.ts'
import { cellsLine, cellsOf } from './cells.ts'
import { chainLine, furthestOf } from './chain.ts'
import { endOf, type LocalMesh, type RunningNode } from './mesh.ts'
import type { PlannedNode } from './plan.ts'
import { sharedLines } from './shared.ts'

const BAR_CELLS = 7
const CLEAR_BELOW = '\u001B[0J'
/** The width of the columns before the coherence: name, role, cell, peers, pins. */
const COUNTS_WIDTH = 33

const bar = (share: number): string => {
  const full = Math.round(Math.min(1, Math.max(0, share)) * BAR_CELLS)
  return '█'.repeat(full) + '░'.repeat(BAR_CELLS - full)
}

const HEAD = [
  'NODE    ROLE    CELL  PEERS  PINS'.padEnd(COUNTS_WIDTH + 2),
  '|T|²'.padEnd(7 + BAR_CELLS),
  'STATE'.padEnd(10),
  'ALARM   LISTENS TO',
].join('')

/** What the words of the table mean. */
export const LEGEND = [
  'LOCKED: phase-locked to the daily rhythm. Noise hides it in each winter.',
  'ALARM: the chance that this is noise. A dissenter is out of phase.',
  'MESH is phase-locked when two thirds agree. Its |T|² is the mean of all.',
]

/** Tells the reader of a log what to expect. */
export const INTRODUCTION = [
  'Seven nodes replay a year of Seattle’s weather again and again, and listen for its daily rhythm.',
  'In summer the rhythm is strong, so the nodes become phase-locked and the validators sign that.',
  'In winter the sensors’ noise hides it, and they lose the lock. Both are right, and neither is a fault.',
]
const OTHER_PHASE = 'air pressure peaks at another hour than temperature'
const OTHER_SEASON = 'it replays another season than the others'

/** One row a node, then the mesh's own value, who leads the cells, and the chain; no line is over 80 columns. */
export function table(mesh: LocalMesh): string {
  const { running, shared } = mesh
  const lines = [...sharedLines(shared), cellsLine(running), chainLine(running), witnessLine(running)].filter(Boolean)
  return [HEAD, ...mesh.running.map(nodeRow), ...globalRows(globalOf(mesh)), ...lines].join('\n')
}

/** Empty until a witness has checked a journal. */
function witnessLine(running: readonly RunningNode[]): string {
  const { node, view } = running.find((one) => (one.view?.witnessed ?? 0) > 0) ?? {}
  return view === undefined ? '' : `JOURNAL ${node!.name} has checked those of ${view.witnessed} nodes`
}

/** Returns the mesh's value from the first node that answers. All nodes compute the same value. */
export function globalOf(mesh: Pick<LocalMesh, 'running'>): GlobalCoherence | undefined {
  return mesh.running.find(({ view }) => view !== undefined)?.view?.coherence.global
}

function nodeRow(running: RunningNode): string {
  const { node, view } = running
  const label = node.name.padEnd(8) + node.role.padEnd(8) + node.cell.padEnd(6)
  const end = endOf(running)
  if (end !== undefined) return `${label}ended (${end})`
  if (view === undefined) return `${label}does not answer`
  const peers = String(view.status.peers.connected).padStart(5)
  const pins = (view.status.pins === null ? '-' : String(view.status.pins.pinned)).padStart(6)
  const own = view.status.coherence
  if (own === null) return `${label}${peers}${pins}  has no signal of its own`
  return `${label}${peers}${pins}${valueText(own)}${node.column ?? ''}`
}

type Value = Pick<GlobalCoherence, 'collapsed' | 'magnitudeSquared' | 'falseAlarm'>

function valueText({ magnitudeSquared, collapsed, falseAlarm }: Value): string {
  const state = (collapsed ? 'LOCKED' : 'unlocked').padEnd(10)
  return `  ${magnitudeSquared.toFixed(3)} ${bar(magnitudeSquared)} ${state}${falseAlarm.toExponential(1).padEnd(8)}`
}

function globalRows(global: GlobalCoherence | undefined): string[] {
  if (global === undefined) return ['MESH    no node answers']
  const { dissenters } = global
  const dissent =
    dissenters.length === 0 ? '' : `; ${dissenters.join(', ')} ${dissenters.length > 1 ? 'dissent' : 'dissents'}`
  return [
    `${'MESH'.padEnd(COUNTS_WIDTH)}${valueText(global)}`.trimEnd(),
    `        ${Math.round(global.weightAgreeing * 100)} % of the weight agrees${dissent}`,
  ]
}

/** Redraws in place; what the terminal has no room for is left out, since it could not be drawn over. */
export class Screen {
  #lines = 0
  readonly #out: NodeJS.WriteStream

  constructor(out: NodeJS.WriteStream) {
    this.#out = out
  }

  draw(text: string): void {
    // A terminal that does not know its size says 0.
    const [columns, rows] = [this.#out.columns || 80, this.#out.rows || 24]
    const lines = text
      .split('\n')
      .slice(0, rows - 1)
      .map((line) => line.slice(0, columns))
    const up = this.#lines > 0 ? `\u001B[${this.#lines}A\r` : ''
    this.#out.write(`${up}${CLEAR_BELOW}${lines.join('\n')}\n`)
    this.#lines = lines.length
  }
}

/** Says what changed since the last look: for logs and terminals that cannot be redrawn. */
export class Changes {
  readonly #last = new Map<string, boolean>()
  readonly #leader = new Map<string, string>()

  /** The first value is not reported if it is the same as without a signal. */
  #changed(key: string, value: boolean): boolean {
    const before = this.#last.get(key) ?? false
    this.#last.set(key, value)
    return before !== value
  }

  *since(mesh: LocalMesh): Generator<string> {
    for (const { node, view } of mesh.running) {
      const own = view?.status.coherence
      if (own !== undefined && own !== null) yield* this.#flip(node, own)
    }
    yield* this.#leaders(mesh)
    yield* this.#agreed(mesh)
    const global = globalOf(mesh)
    if (global === undefined) return
    if (this.#changed('MESH', global.collapsed)) yield `MESH ${verdict(mesh, global.collapsed, global.weightAgreeing)}`
    for (const { node } of mesh.running) {
      const dissents = global.dissenters.includes(node.name)
      if (!this.#changed(`dissent ${node.name}`, dissents)) continue
      if (dissents) yield `${node.name} dissents, because ${node.column === 'pressure' ? OTHER_PHASE : OTHER_SEASON}`
      // Without a lock there is nothing to agree with.
      else if (global.collapsed) yield `${node.name} agrees again`
    }
  }

  /** The first leader of a cell is not reported. */
  *#leaders({ running }: LocalMesh): Generator<string> {
    for (const { name, leader } of cellsOf(running)) {
      if (leader === null) continue
      const before = this.#leader.get(name)
      this.#leader.set(name, leader)
      if (before !== undefined && before !== leader) yield `cell ${name} is led by ${leader}`
    }
  }

  /** What the validators have signed. The mean |T|² is left out: it decides nothing, and is alike on both sides of a change. */
  *#agreed(mesh: LocalMesh): Generator<string> {
    const { height, collapsed, weightAgreeing = 0 } = furthestOf(mesh.running) ?? {}
    if (height === undefined || !this.#changed('record', collapsed === true)) return
    yield `epoch ${height}: the validators signed that the mesh ${verdict(mesh, collapsed === true, weightAgreeing)}`
  }

  *#flip({ name, column }: PlannedNode, value: Value): Generator<string> {
    if (!this.#changed(name, value.collapsed)) return
    const what = value.collapsed
      ? `is phase-locked to the daily rhythm of the ${column}`
      : 'has lost its lock for the season, in which noise hides the rhythm'
    yield `${name} ${what} (|T|² ${value.magnitudeSquared.toFixed(3)}, false alarm ${value.falseAlarm.toExponential(1)})`
  }
}

function verdict(mesh: LocalMesh, isLocked: boolean, weightAgreeing: number): string {
  const why = (globalOf(mesh)?.weightReporting ?? 1) < 2 / 3 ? 'because too few nodes report' : 'until the next summer'
  const agreeing = `${Math.round(weightAgreeing * 100)} % of the weight agrees`
  return isLocked
    ? `is phase-locked: ${agreeing}, and two thirds are enough`
    : `has lost its lock ${why}: ${agreeing}, and it needs two thirds`
}
