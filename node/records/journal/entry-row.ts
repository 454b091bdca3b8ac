import { toBase64 } from '../../../consensus/tlog/note.ts'
import { splitSubject } from './call-entry.ts'
import type { Entry, PhaseEntry } from './entries.ts'
import type { JournalRow, MemoryDocument } from './schemas.ts'

const Q30_ONE = 2 ** 30

/** Converts an entry to the row that people and programs read. It runs on a node and in a browser. */
export function rowOf(index: number, entry: Entry): JournalRow {
  const { v: _v, t, kind, ...said } = entry
  const time = new Date(t).toISOString()
  if (entry.kind === 'phase') return { index, time, kind, type: kind, data: { ...valuesOf(entry) } }
  if (entry.kind === 'event') return { index, time, kind, type: entry.type, data: recordOf(entry.data) }
  if (entry.kind === 'call') {
    const { state, ...call } = splitSubject(entry.subject)
    return { index, time, kind, type: entry.path, data: { ...call, outcome: entry.outcome }, ...(state && { state }) }
  }
  return { index, time, kind, type: kind, data: { ...said, root: toBase64(entry.root) } }
}

function recordOf(data: unknown): Record<string, unknown> {
  return data !== null && typeof data === 'object' && !Array.isArray(data) ? { ...data } : { value: data }
}

export function valuesOf(entry: PhaseEntry): Omit<MemoryDocument, 'index' | 'time'> {
  const { own, emissary, master, collapsed, mesh, meshCollapsed, height, reporting } = entry
  const isUnknown = reporting === 0 && power(mesh) === 0
  const hasSensors = !isUnknown || own !== null || entry.global?.[0] === 'sensors'
  return {
    ...readSync(entry),
    t: own && valueOf(own),
    magnitudeSquared: own && power(own),
    collapsed: own && collapsed,
    emissary: emissary && valueOf(emissary),
    master: master && valueOf(master),
    mesh: hasSensors
      ? { t: valueOf(mesh), magnitudeSquared: power(mesh), collapsed: meshCollapsed, ...(isUnknown && { isUnknown }) }
      : null,
    height,
    reporting,
  }
}

/** An entry from before version 9 has no headline, so its `tGlobal` is absent. */
function readSync(entry: PhaseEntry): Pick<MemoryDocument, 'tSync' | 'tGlobal'> {
  const { own, collapsed, clock, global, signal = null, height: epoch } = entry
  const tSync: MemoryDocument['tSync'] = own
    ? { source: 'sensors', signal, value: Math.min(1, Math.sqrt(power(own))), isInStep: collapsed }
    : clock
      ? { source: 'clocks', signal: null, value: clock[0] / Q30_ONE, isInStep: clock[1] }
      : null
  if (!global) return global === null ? { tSync, tGlobal: null } : { tSync }
  const [source, length, isLocked] = global
  const value = length / Q30_ONE
  return { tSync, tGlobal: { source, signal: source === 'sensors' ? signal : null, value, isLocked, epoch } }
}

type Q30 = readonly [re: number, im: number]

export function valueOf([re, im]: Q30): [number, number] {
  return [re / Q30_ONE, im / Q30_ONE]
}

function power(value: Q30): number {
  const [re, im] = valueOf(value)
  return re ** 2 + im ** 2
}
