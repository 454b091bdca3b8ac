import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { needsRestartByHand } from '../../../../protocols/shared/released-texts.ts'
import { createClient, preferSocket } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb, routeFlags } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import {
  applyUpdate,
  MAX_ROOT_CHARS,
  READY_WITHIN_S,
  rollBackUpdate,
  showUpdate,
  trustRoot,
  type UpdateDocument,
} from './routes.ts'
import { stepText, updateText } from './text.ts'
import { resolvePaths } from '../../../base/config/paths.ts'
import { withProof } from './local-proof.ts'

const LOOK_MS = 500
/** The asked node restarts during the update, and then has a new token. */
const RESTARTING = /^E_(NODE_NOT_RUNNING|NODE_UNREACHABLE|STOPPING|UNAUTHORIZED|NO_QUORUM)$/
/** A node that is away for this much longer than its launcher allows will not come back by itself. */
const GRACE_S = 120
const DETACH = ['--detach', 'return when the update has begun; the cell goes on by itself'] as const

export const register: Register = (program, io) => {
  const update = program.command('update').description('install a signed release on one node at a time')
  examples(update, 'kairos update trust root.json', 'kairos update apply CID', 'kairos update status')
  registerTrust(update, io)
  registerApply(update, io)
  routeVerb(update, io, showUpdate, {
    name: 'status',
    isDefault: true,
    description: 'show the running release and the latest update; exit code 5 if that has halted',
    examples: ['kairos update status --json'],
    text: updateText,
    exitCode: ({ rollout }) => (rollout?.state === 'halted' ? EXIT.unhealthy : EXIT.ok),
  })
  const rollback = update
    .command('rollback')
    .description('roll back a release that the cell has not confirmed yet')
    .option(...DETACH)
    .action(async ({ detach }: { detach?: true }) => {
      const begun = await createClient(io).ask(rollBackUpdate)
      const isOver = ({ rollout }: UpdateDocument): boolean =>
        rollout?.state !== 'rolling back' || waitingForPeople(rollout).length > 0
      const last = detach === true ? begun : await watch(io, begun, isOver, READY_WITHIN_S)
      if (detach !== true) requireReturned(last)
      await io.document(last, (width) => updateText(last, width))
      const kept = last.rollout?.members.filter(({ step }) => step === 'done').map(({ name }) => name) ?? []
      if (kept.length > 0)
        io.note(printable(`not taken back, because the release was confirmed or installed before: ${kept.join(', ')}`))
    })
  examples(rollback, 'kairos update rollback')
}

/** @returns the members that are still on trial, if none of them can restart by itself */
function waitingForPeople(rollout: UpdateDocument['rollout']): string[] {
  const left = rollout?.members.filter(({ step }) => step === 'trying' || step === 'passed') ?? []
  return left.every(({ note }) => needsRestartByHand(note)) ? left.map(({ name }) => name) : []
}

function requireReturned({ rollout }: UpdateDocument): void {
  const names = waitingForPeople(rollout).join(', ')
  if (names !== '')
    throw new CodedError(
      'E_UPDATE_BY_HAND',
      `the release still runs on ${names}, because a restart there needs a passphrase`,
      {
        hint: `restart each of these nodes by hand, after ${kairos('stable --without NODE --wait')}`,
      },
    )
}

function registerTrust(update: Command, io: Io): void {
  const trust = update
    .command('trust <file>')
    .description('choose the root of trust; whoever holds its keys can install programs on this node')
    .action(async (file: string) => {
      const root = await readText(io, file, MAX_ROOT_CHARS)
      const document = await preferSocket(io, (client, isOnSocket) => {
        const ask = () => client.ask(trustRoot, { root })
        if (isOnSocket || io.flags.api !== undefined) return ask()
        return withProof(resolvePaths({ path: io.flags.path, env: io.env }).root, root, ask)
      })
      const { digest, keys, threshold, expires, others } = document
      await io.document(document, () =>
        printable(`trusting the root ${digest}: ${threshold} of ${keys} keys sign a release, until ${expires}`),
      )
      if (others.length > 0)
        io.note(printable(`run this on ${others.join(', ')} too, because each member keeps its own root`))
    })
  examples(trust, 'kairos update trust root.json')
}

function registerApply(update: Command, io: Io): void {
  const apply = update
    .command('apply')
    .description('verify a release, and install it on one member of the cell after the other')
  const readyWithinSeconds = { help: 'roll a node back if it is not ready in this time (default: 5m)' }
  const trialSeconds = { help: 'delay the confirmation by this long, so that a rollback stays possible' }
  const paramsOf = routeFlags(apply, applyUpdate, { flags: { readyWithinSeconds, trialSeconds } })
  apply.option(...DETACH).action(async (cid: string, flags: { detach?: true; readyWithin?: number }) => {
    const { detach, readyWithin = READY_WITHIN_S } = flags
    const begun = await createClient(io).ask(applyUpdate, paramsOf([cid, flags]))
    const isOver = ({ rollout, running }: UpdateDocument): boolean =>
      rollout?.state === 'running' ? rollout.confirmsAt !== null : rollout?.state !== 'confirmed' || !running.isOnTrial
    const last = detach === true ? begun : await watch(io, begun, isOver, readyWithin)
    requireProgress(begun, last)
    await io.document(last, (width) => updateText(last, width))
  })
  examples(apply, 'kairos update apply CID', 'kairos update apply CID --trial 1d')
}

function requireProgress(begun: UpdateDocument, { rollout }: UpdateDocument): void {
  const { cid, version } = begun.rollout!
  if (rollout?.state === 'halted')
    throw new CodedError('E_UPDATE_HALTED', `the update to ${version} has halted at ${rollout.reason}`, {
      hint: `${kairos('update rollback')} takes the other members back, and ${kairos('update apply')} tries again`,
    })
  if (rollout?.cid !== cid || rollout.state.startsWith('roll'))
    throw new CodedError('E_UPDATE_HALTED', `somebody has rolled the update to ${version} back`)
}

/** Shows each member's steps until the update is over. Ctrl-C ends only this command. */
async function watch(io: Io, begun: UpdateDocument, isOver: (seen: UpdateDocument) => boolean, readyWithinS: number) {
  const told = new Map<string, string>()
  let [last, heardAt] = [begun, performance.now()]
  for (;;) {
    for (const member of last.rollout?.members ?? []) {
      const line = `${printable(member.name)} ${stepText(member, last.rollout!)}`
      if (told.get(member.peerId) !== line) io.note(line)
      told.set(member.peerId, line)
    }
    if (isOver(last)) return last
    await sleep(LOOK_MS, io.signal)
    try {
      const seen = await createClient(io).ask(showUpdate)
      heardAt = performance.now()
      // A node that has just restarted may not have applied the latest entries yet.
      if (seen.revision >= last.revision) last = seen
    } catch (error) {
      if (io.flags.token !== undefined && codeOf(error) === 'E_UNAUTHORIZED')
        throw new CodedError('E_UNAUTHORIZED', 'the node has restarted with a new token, and the update goes on', {
          hint: `watch it with ${kairos('update status')} and the new token`,
        })
      const isTooLong = performance.now() - heardAt > (readyWithinS + GRACE_S) * 1000
      if (io.signal.aborted || isTooLong || !RESTARTING.test(codeOf(error))) throw error
    }
  }
}
