import { z } from 'zod'
import { REVISION } from './commands.ts'
import { VERSION } from './versions.ts'

const cid = z.string().regex(/^[a-z\d]{1,100}$/)
const timeMs = z.number().min(0).max(8.64e15)

// Members of two releases read each other's records, so unknown fields are kept.
const release = z.looseObject({ cid, version: z.string().regex(VERSION), expiresMs: timeMs.optional() })

/** A root that has replaced the chosen one. The CID is that of a release's metadata. */
const rotation = z.looseObject({ cid, version: z.int(), expiresMs: timeMs })

/** Identifies a root of trust. Every release contains the root itself. */
export const anchor = z.looseObject({ digest: z.string().regex(/^[\da-f]{64}$/), version: z.int().min(1) })

const rollout = release.extend({
  id: z.int(),
  state: z.enum(['running', 'halted', 'returning', 'confirmed']),
  /** The generation of the cell in which it was asked for. */
  generation: z.int().default(0),
  /** Why it has halted. */
  reason: z.string().nullable(),
  allowPause: z.boolean(),
  readyWithinS: z.number().min(1).max(86_400),
  /** How long the cell waits with its confirmation after the last member has passed. */
  trialS: z.number(),
})

export const STEPS = ['fetching', 'staged', 'trying', 'passed', 'done', 'failed'] as const

/** How far a member has come in the rollout `id`. Only that member writes it. */
const report = z.looseObject({ id: z.int(), step: z.enum(STEPS), note: z.string().nullable(), atMs: z.number() })

export type Anchor = z.output<typeof anchor>
export type Release = z.output<typeof release>
export type Rollout = z.output<typeof rollout>
export type Report = z.output<typeof report>
export type Step = Report['step']

export interface Member {
  peerId: string
  name: string
  /** Set for a member that may be off at any time. It installs a release after the others have confirmed it. */
  sleeps?: true
}

export interface View {
  revision: number
  generation: number
  /** The root of trust that was chosen last on any member. */
  root: Anchor | undefined
  rotation?: z.output<typeof rotation> | undefined
  rollout: Rollout | undefined
  /** The last release that was confirmed. It outlasts its rollout, for a member that was away at that moment. */
  confirmed: Release | undefined
  /** In the order of their turns. */
  members: (Member & Pick<Report, 'step' | 'note' | 'atMs'>)[]
  /** The keys of the reports of former members. */
  leftovers: string[]
}

/** New records by key; null removes one. */
export type Changes = Record<string, object | null>

export const reportKey = (peerId: string): string => `member/${peerId}`

export function viewOf(stored: Record<string, string | null>, members: readonly Member[], generation = 0): View {
  function read<T>(key: string, schema: z.ZodType<T>): T | undefined {
    try {
      return schema.parse(JSON.parse(stored[key] ?? ''))
    } catch {
      return undefined
    }
  }
  let current = read('rollout', rollout)
  // The operator may have restored the cell to be rid of this very release.
  if (current?.state === 'running' && current.generation !== generation)
    current = { ...current, state: 'halted', reason: 'the cell: it was restored or recovered meanwhile' }
  const reportOf = (peerId: string): Pick<Report, 'step' | 'note' | 'atMs'> => {
    const found = read(reportKey(peerId), report)
    if (found === undefined || found.id !== current?.id) return { step: 'fetching', note: null, atMs: 0 }
    return { step: found.step, note: found.note, atMs: found.atMs }
  }
  const keys = new Set(members.map(({ peerId }) => reportKey(peerId)))
  return {
    revision: Number(stored[REVISION] ?? 0),
    generation,
    root: read('root', anchor),
    rotation: read('rotation', rotation),
    rollout: current,
    confirmed: read('confirmed', release),
    members: members
      .map((member) => ({ ...member, ...reportOf(member.peerId) }))
      .sort((a, b) => (`${a.name} ${a.peerId}` < `${b.name} ${b.peerId}` ? -1 : 1)),
    leftovers: Object.keys(stored).filter((key) => key.startsWith(reportKey('')) && !keys.has(key)),
  }
}
