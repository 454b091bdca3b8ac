import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { EXIT, type ExitCode } from '../../../base/host/error-kinds.ts'
import { describeParticipation } from '../participation-text.ts'
import { cancelRecovery, followRecovery, recoverChain, showRecovery, type RecoveryDocument } from './routes.ts'

const PEER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'
const CHECKPOINT = '1200:bafyreibktxmqsilj77dmhxsyuwoipknvlebezzrgwysixtpkpa3qyj2vtq'

export const register: Register = (program, io) => {
  const chain = program.command('chain').description('check whether the chain is halted, and recover it')
  examples(chain, 'kairos chain status')
  routeVerb(chain, io, showRecovery, {
    name: 'status',
    isDefault: true,
    description: 'show whether the chain is running, its recoveries, and what a recovery is waiting for',
    examples: ['kairos chain status', 'kairos chain status --json'],
    text: recoveryText,
    exitCode: ({ state }) => (state === 'running' ? EXIT.ok : EXIT.unhealthy),
  })
  routeVerb(chain, io, recoverChain, {
    description:
      'resume a halted chain without operators that are permanently gone; each remaining operator must run this',
    flags: { without: { value: 'cells...' }, accept: { value: 'peers...' } },
    examples: ['kairos chain recover --without gamma delta', `kairos chain recover --accept ${PEER}`],
    text: recoveryText,
    exitCode: exitCodeOf,
  })
  routeVerb(chain, io, cancelRecovery, {
    description: 'withdraw from a recovery that this cell has not signed yet, and vote again',
    examples: ['kairos chain cancel'],
    text: recoveryText,
  })
  routeVerb(chain, io, followRecovery, {
    description:
      'catch up from a checkpoint, or follow the recovery that it names; on a full node, this applies to the whole cell',
    examples: [`kairos chain follow ${CHECKPOINT}`],
    text: recoveryText,
  })
}

/** This operator has done its part if the recovery waits only for other operators to run the command. */
function exitCodeOf({ state, waiting }: RecoveryDocument): ExitCode {
  const isDone = state !== 'recovering' || waiting.every(({ kind }) => kind === 'operator' || kind === 'unsigned')
  return isDone ? EXIT.ok : EXIT.unhealthy
}

type Pair = [label: string, value: string]

function recoveryText(document: RecoveryDocument, width?: number): string {
  const { problem, waiting, recoveries, offered, generation, state, checkpoint, participation } = document
  const pairs: Pair[] = [
    ['chain', headline(document)],
    ...(problem === null || state === 'recovering' ? [] : problemPairs(problem)),
    ...(participation === undefined ? [] : [['this node', describeParticipation(participation)] satisfies Pair]),
    ...(checkpoint === undefined ? [] : [['recent checkpoint', checkpoint] satisfies Pair]),
    ...waiting.map(({ text }): Pair => ['waiting', text]),
    ...recoveries.flatMap(recoveryPairs),
    ...offered.map(({ by, cell, checkpoint }): Pair => [
      'not followed',
      `${checkpoint}, told by ${by.name} of ${cell}`,
    ]),
    ...(generation === null ? [] : [['generation', `not accepted yet: ${generation.motion}`] satisfies Pair]),
  ]
  return list(
    pairs.map(([label, value]) => [label, printable(value)]),
    width,
  )
}

function headline({ state, height, without, hasSigned }: RecoveryDocument): string {
  if (state === 'running') return `running, at epoch ${height}`
  if (state !== 'recovering') return `${state === 'halted' ? 'halted' : 'left behind'} at epoch ${height}`
  const terms = without === null || without.length === 0 ? '' : ` without ${without.join(', ')}`
  const own = hasSigned ? 'has signed' : 'has stopped voting, and signs when all remaining operators take part'
  return `not recovered yet: a recovery${terms} is under way after epoch ${height}; this node ${own}`
}

function problemPairs({ message, hint }: NonNullable<RecoveryDocument['problem']>): Pair[] {
  return hint === undefined
    ? [['why', message]]
    : [
        ['why', message],
        ['what to do', hint],
      ]
}

function recoveryPairs(recovery: RecoveryDocument['recoveries'][number]): Pair[] {
  const { height, after, checkpoint, removed, abandoned, signers } = recovery
  const terms = removed.length === 0 ? '' : `, without ${removed.join(', ')}`
  const names = signers.map(({ name }) => name).join(', ')
  return [
    ['recovered', `at epoch ${height}, after epoch ${after}${terms}; signed by ${names}`],
    ['checkpoint', checkpoint],
    ...abandoned.map((cid): Pair => ['abandoned', `${cid}, which a signer had precommitted`]),
  ]
}
