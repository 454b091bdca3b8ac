// A motion as people and the API see it.
import { openCommand } from '../../../../consensus/chain/command-codec.ts'
import { holdsFrom, isDefeated, isPending } from '../../../../consensus/chain/governance.ts'
import type { Change, MeshState, Motion, Operator } from '../../../../consensus/chain/types.ts'
import { includesKey, powerOf, totalPower } from '../../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import { givenFound } from '../../membership/index.ts'
import type { Naming } from '../documents.ts'
import type { FailedMotion } from '../schemas.ts'
import type { MotionRow } from '../types.ts'

export const idOf = ({ id }: Pick<Motion, 'id'>): string => id.toHex()

export function stateOf(motion: Motion, { height, validators }: MeshState): MotionRow['state'] {
  if (motion.carried !== undefined) return 'carried'
  if (isPending(motion, height)) return 'open'
  return motion.withdrawn ? 'withdrawn' : isDefeated(motion.no, validators) ? 'defeated' : 'lapsed'
}

/** The validators of an operator that have power, and have not voted on the motion. */
export function listUnvoted({ yes, no }: Motion, { validators }: MeshState, operator: Operator): Uint8Array[] {
  return operator.members.filter((key) => powerOf(validators, key) > 0 && !includesKey([...yes, ...no], key))
}

/** @param cell - the cell of this node */
export function motionRow(
  motion: Motion,
  state: MeshState,
  { named }: Pick<Naming, 'named'>,
  cell?: string,
): MotionRow {
  const { change, by, opened, expires, yes, no, deadline } = motion
  const total = totalPower(state.validators)
  const share = (keys: readonly Uint8Array[]): number =>
    total === 0 ? 0 : keys.reduce((sum, key) => sum + powerOf(state.validators, key), 0) / total
  const now = stateOf(motion, state)
  const awaited = now === 'open' ? state.operators.filter((one) => listUnvoted(motion, state, one).length > 0) : []
  const mover = state.operators.find(({ members }) => includesKey(members, by))
  return {
    id: idOf(motion),
    change,
    text: changeText(change),
    by: named(by).name || (mover?.name ?? peerIdOf(by)),
    opened,
    expires,
    deadline: deadline === undefined ? null : new Date(deadline).toISOString(),
    state: now,
    holdsFrom: holdsFrom(motion) ?? null,
    yes: share(yes),
    no: share(no),
    awaited: awaited.map(({ name }) => name),
    isAwaitedHere: awaited.some((one) => one.cell === cell),
    isOwn: mover !== undefined && mover.cell === cell,
  }
}

/** Lists the failed motions that a state still has, the newest first. It forgets an old one as soon as that ends. */
export function listFailed(state: MeshState): FailedMotion[] {
  const failed = state.motions.filter((motion) => motion.carried === undefined && !isPending(motion, state.height))
  return failed.map((motion) => describeFailed(motion, state)).reverse()
}

/** @param commands - those of the epoch that has ended the motion, if `motion` is from before that epoch */
export function describeFailed(
  motion: Motion,
  { mesh, validators }: MeshState,
  commands: readonly Uint8Array[] = [],
): FailedMotion {
  const last = commands.flatMap((bytes) => {
    const opened = openCommand(mesh, bytes)
    if (typeof opened === 'string' || opened.command.kind === 'move') return []
    return equalBytes(opened.command.motion, motion.id) ? opened.command : []
  })
  const no = [...motion.no, ...last.flatMap((one) => (one.kind === 'vote' && !one.yes ? [one.by] : []))]
  const isWithdrawn = motion.withdrawn ?? last.some(({ kind }) => kind === 'withdraw')
  const state = isWithdrawn ? 'withdrawn' : isDefeated(no, validators) ? 'defeated' : 'lapsed'
  return { id: idOf(motion), text: changeText(motion.change), state }
}

/** The document of this resolution is a member's key, which nobody can read. */
function foundText(name: string, document: string): string | undefined {
  const cell = name.slice(name.indexOf('.') + 1)
  const peerId = givenFound(cell, [{ name, document }])
  return peerId && `${peerId} of cell ${cell} may invite new operators`
}

/** Describes a change in words. */
export function changeText(change: Change): string {
  switch (change.type) {
    case 'operator-set': {
      const { name, cell, weight, members } = change
      const who = name === cell ? name : `${name} of the cell ${cell}`
      const vote = weight === 0 ? 'no vote' : `a vote of weight ${weight}`
      return members.length === 0 ? `${who} gets ${vote}` : `${who} joins as an operator with ${vote}`
    }
    case 'operator-remove':
      return `the operator of cell ${change.cell} leaves the chain`
    case 'cell-generation':
      return `cell ${change.cell} continues as generation ${change.generation}, with ${change.members.map(peerIdOf).join(', ')}`
    case 'cell-members':
      return `cell ${change.cell} continues with the members ${change.members.map(peerIdOf).join(', ')}`
    case 'resolution':
      return change.document === null
        ? `the resolution ${change.name} is repealed`
        : `resolution ${change.name}: ${foundText(change.name, change.document) ?? change.document}`
    case 'policy-set':
      return `policy: ${Object.entries(change.policy)
        .map(([key, value]) => `${key} ${value ?? 'auto'}`)
        .join(', ')}`
  }
}
