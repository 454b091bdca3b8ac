// Carries out the steps of a plan with the operations that the single commands use.
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { elsewhere, FROM_BACKUP, hintOf, phrase, suggest, type ActionTerms } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { atWorkplace } from '../../base/cli/workplace.ts'
import type { Paths } from '../../base/config/paths.ts'
import { requireMovable } from '../../base/storage/storage-error.ts'
import { forgetStores } from '../../base/storage/store-marks.ts'
import {
  beginTrial,
  endTrial,
  isAdmittedOnTrial,
  markAlwaysOn,
  recoverCell,
  rejoinCell,
  removeMember,
  setAside,
} from '../../mesh/cell/index.ts'
import {
  cancelRecovery,
  followRecovery,
  moveMotion,
  readMemory,
  recoverChain,
  voteOnMotion,
} from '../../mesh/chain/index.ts'
import { resetClock, trustClock } from '../../mesh/time-api/index.ts'
import { placesOf, runRestore } from '../backup/index.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { keepOn, recoverWith } from './advice.ts'
import { liveLeader } from './diagnose-cell.ts'
import { pathsOf, type LocalNode } from './local-node.ts'
import { beginNewStores } from './new-stores.ts'
import { needsDirectory, type Request, type Step, type Store } from './plan.ts'
import { showFacts, takeStep, trustKey } from './routes.ts'

/** Nodes redial a lost peer every 30 s, so every running member has connected by this time. */
export const UNTIL_DIALLED_MS = 35_000
export const POLL_MS = 500
const PATIENCE_WITH_LEADER = 5

export interface Work {
  io: Io
  node: LocalNode
  request: Request
}

interface Outcome {
  notes: string[]
  /** Whether the rest of the plan is not needed any more. */
  endsPlan?: boolean
}

/** @param isLast - whether the plan has no step after this one */
export async function carryOut(work: Work, step: Step, isLast: boolean): Promise<Outcome> {
  const { io, node, request } = work
  if (step.kind === 'rejoin' && step.target !== undefined) await trustAll(io, step.target.members)
  await (needsDirectory(step) ? node.stop() : node.run())
  switch (step.kind) {
    case 'rejoin':
      return rejoin(work, step, isLast)
    case 'new-key':
      return keptIn(await (await import('./new-key.ts')).takeNewKey(io, request.isSelfStolen, step.seeksMembers))
    case 'keep':
    case 'import':
    case 'discard':
    case 'folders':
    case 'forget':
      return createClient(io).ask(takeStep, { step: step.kind })
    case 'generation':
      return keptIn([
        await keptBy(io, (quiet) =>
          recoverCell(quiet, {
            yes: true,
            isDiagnosed: true,
            rm: step.revoke,
            stolen: request.stolen.map(({ peerId }) => peerId),
          }),
        ),
      ])
    case 'restore':
      return restore(work, step.file)
    case 'set-aside':
      return setPlacesAside(io, (paths) => placeOf(paths, step.store).then((place) => [place]))
    case 'new-stores':
      return keptIn(await beginNewStores(io, step.names))
    case 'retire':
      // The key goes first, so that the copy cannot start again after a crash.
      return setPlacesAside(io, async (paths) => {
        const { db, cell, chain, journal } = placesOf(paths)
        return [paths.key, paths.genesis, paths.certificate, db, cell, dirname(chain), journal]
      })
    default:
      return { notes: await ask(io, step) }
  }
}

async function ask(io: Io, step: Step): Promise<string[]> {
  const client = createClient(io)
  if (step.kind === 'remove') {
    const { peerId: peer, isStolen: stolen } = step
    return (
      (await client.ask(removeMember, { peer, stolen, lost: true, reason: stolen ? 'stolen' : 'lost' })).advice ?? []
    )
  }
  if (step.kind === 'trust')
    await client.ask(trustKey, {
      peer: step.peerId,
      cell: step.cell,
      addresses: step.addresses,
      checkpoint: step.checkpoint,
    })
  if (step.kind === 'withdraw') await client.ask(cancelRecovery)
  if (step.kind === 'trust-time') await client.ask(trustClock)
  if (step.kind === 'reset-time') return (await client.ask(resetClock)).done
  if (step.kind === 'recover-chain') await client.ask(recoverChain, { without: step.without, accept: step.accept })
  if (step.kind === 'promote') await client.ask(markAlwaysOn, { peer: step.peerId })
  if (step.kind === 'cancel-replacement') await (await loadRescue()).cancelReplacement?.(client, step.peerId)
  if (step.kind === 'follow') await client.ask(followRecovery, { checkpoint: step.checkpoint })
  if (step.kind === 'move') await client.ask(moveMotion, { change: step.change })
  if (step.kind === 'vote') await client.ask(voteOnMotion, { motion: step.motion })
  return []
}

/** Runs the work of another verb without its output. @returns where it has kept the previous stores */
async function keptBy(io: Io, verb: (quiet: Io) => Promise<void>): Promise<string | undefined> {
  let kept: string | undefined
  const document = async (value: { kept?: string | null }) => void (kept = value.kept ?? undefined)
  await verb(Object.create(io, { flags: { value: { ...io.flags, json: true } }, document: { value: document } }))
  return kept
}

/** The notes and the exit code of the restore say what the backup lacks. */
async function restore({ io, request }: Work, file: string): Promise<Outcome> {
  let kept: string[] = []
  const document = async (value: { kept: string[] }) => void ({ kept } = value)
  const quiet: Io = Object.create(io, { document: { value: document } })
  const stolen = request.stolen.map(({ peerId }) => peerId)
  // The node of an empty directory is no member yet, so the diagnosis could not ask the cell.
  const isDiagnosed = existsSync((await pathsOf(io)).genesis)
  await runRestore(quiet, file, { yes: true, stolen, isSelfStolen: request.isSelfStolen, isDiagnosed })
  io.exitCode = quiet.exitCode
  return keptIn(kept)
}

function keptIn(places: readonly (string | undefined)[]): Outcome {
  const kept = places.filter((place) => place !== undefined)
  return { notes: kept.length === 0 ? [] : [`What was there before is kept in ${kept.join(', ')}.`] }
}

function atPaths<T>(io: Io, work: (paths: Paths) => Promise<T>): Promise<T> {
  return atWorkplace(io, async () => work(await pathsOf(io)))
}

function setPlacesAside(io: Io, places: (paths: Paths) => Promise<string[]>): Promise<Outcome> {
  return atPaths(io, async (paths) => {
    const kept: (string | undefined)[] = []
    const all = await places(paths)
    all.forEach(requireMovable)
    await forgetStores(paths.root, all)
    for (const place of all) kept.push(await setAside(place))
    return keptIn(kept)
  })
}

async function placeOf(paths: Paths, store: Store): Promise<string> {
  const { chain } = placesOf(paths)
  if (store !== 'chain') return store === 'mesh' ? dirname(chain) : placesOf(paths)[store]
  // The file that remembers recoveries reports its damage with the same code as the epochs.
  return readMemory(dirname(chain)).then(
    () => chain,
    () => join(dirname(chain), 'recovery'),
  )
}

/** Without its state and its epochs, the node may have no other reason to admit the members that it is to join. */
async function trustAll(io: Io, members: readonly string[]): Promise<void> {
  const client = createClient(io)
  const { cell } = (await client.ask(showFacts)).self
  for (const peer of members) await client.ask(trustKey, { peer, cell, isBrief: true })
}

async function rejoin(
  work: Work,
  { target, isUnreadable, fellow }: Step & { kind: 'rejoin' },
  isLast: boolean,
): Promise<Outcome> {
  const { io, node } = work
  const { cell, chain } = placesOf(await pathsOf(io))
  // The end of the cell's trial is the commit, so it comes last.
  const places = [...(target?.withEpochs ? [dirname(chain)] : []), cell]
  const begin = async (): Promise<undefined> => {
    places.forEach(requireMovable)
    for (const place of places) await beginTrial(place, target?.generation)
  }
  const end = async (isPassed: boolean): Promise<Outcome> => {
    const kept: (string | undefined)[] = []
    for (const place of places) kept.push(await endTrial(place, isPassed))
    return keptIn(kept)
  }
  await keptBy(io, (quiet) => rejoinCell(quiet, { yes: true }, begin))
  let hasAnswered = false
  try {
    hasAnswered = await leaderAnswers(work, cell, target !== undefined)
  } finally {
    if (!hasAnswered) {
      await node.release()
      await atWorkplace(io, () => end(false))
    }
  }
  if (hasAnswered) return { ...(await end(true)), endsPlan: true }
  if (!isLast) return { notes: ['No leader has answered, so this node has its stores back.'] }
  const backup = phrase('give a backup with --backup FILE', FROM_BACKUP)
  const keep = (terms: ActionTerms) => recoverWith(['--keep', 'NAME'], terms)
  const others = fellow
    ? suggest`${fellow}, run ${keepOn(fellow)} there, start it again, and then repeat this command`
    : suggest`the other members. If they have no quorum, run ${keep({ on: 'fellow', if: 'chosen' })} on one of them with its own name, and then this command again`
  throw new CodedError(
    'E_NO_QUORUM',
    'no leader of the cell has answered, so this node has restored its previous stores',
    {
      hint: isUnreadable
        ? suggest`the state of the cell is unreadable here. Start ${others}. If no member has the state, ${backup}`
        : suggest`start ${others}. A member that was restored from a backup refuses this node until you run ${elsewhere('share confirm')} there. If all voters are lost, name them with --lost, ${phrase('continue from this node with --keep and its name', keep({ if: 'last' }))}, or ${backup}`,
    },
  )
}

/**
 * Only the pauses count as waiting, so a machine that starts or answers slowly gets as many looks as a fast one.
 *
 * @param mustJoin - whether the cell has several generations, so that the word of just any leader is not enough
 */
async function leaderAnswers({ io, node, request }: Work, directory: string, mustJoin: boolean): Promise<boolean> {
  io.note('Asking the other members, which can take a minute.')
  for (let waitedMs = 0; waitedMs <= UNTIL_DIALLED_MS;) {
    const facts = await node.facts()
    if ('fault' in facts) throw new CodedError(facts.fault.code, facts.fault.message, { hint: hintOf(facts.fault) })
    const { cell, self } = facts
    // A node that leads without its stores has begun an empty cell.
    const isLed = cell!.leader?.peerId !== self.peerId && liveLeader(cell!, request) !== undefined
    // Only a leader lets a node in, but that may be a stolen one.
    if (isAdmittedOnTrial(directory) ? isLed || request.stolen.length === 0 : isLed && !mustJoin) return true
    await sleep(POLL_MS, io.signal)
    // A leader that runs may be slow too. It may also never let this node in, so even this wait ends.
    waitedMs += isLed ? POLL_MS / PATIENCE_WITH_LEADER : POLL_MS
  }
  return false
}
