import type { Mutant } from './types.ts'

const inFile =
  (file: string) =>
  (from: string, to: string): Mutant => ({ file, from, to })

const leases = inFile('node/extras/ops/maintenance/leases.ts')
const recoverer = inFile('consensus/chain/recovery/recoverer.ts')
const generation = inFile('consensus/cell-state/generation.ts')
const swap = inFile('node/mesh/cell/recovery/directory-swap.ts')
const participation = inFile('consensus/chain/participation/machine.ts')
const reportPool = inFile('consensus/chain/report-pool.ts')
const ownReports = inFile('node/sensing/coherence/reports/own-reports.ts')
const newcomers = inFile('node/mesh/chain/newcomers.ts')
const reconciler = inFile('node/files/pins/reconciler.ts')
const version = inFile('node/extras/files/folders/format/version.ts')
const steps = inFile('node/extras/compute/agents/steps/step-commands.ts')

/** For each model and each planted defect that breaks its safety, the same defect in the real code. */
export const MUTANTS: Readonly<Record<string, Readonly<Record<string, readonly Mutant[]>>>> = {
  lease: {
    IGNORES_TURNS: [
      inFile('node/extras/ops/maintenance/turn.ts')('isInTime && others.every(', 'isInTime || others.every('),
    ],
    WITHDRAWS_A_RENEWAL: [leases('earlier ?? endLeaseIf', 'endLeaseIf')],
    RELIES_ON_ANY_LEASE: [leases(' && labels[LEASE_LABEL] === text', '')],
    OVERLOOKS_A_RESTART: [leases('hasRestarted(leaseOf(text)!, node.status.startedAt)', 'false')],
    WRITES_AN_OLD_UPTIME: [leases('?? now, knownStart)', '?? now)')],
  },
  recovery: {
    LOG_STAYS_BEHIND: [recoverer('voteFrom(state.height + 2)', 'voteFrom(state.height + 1)')],
    SIGNS_AT_A_USED_HEIGHT: [recoverer('floorAbove(voted, stopped.floor)', 'stopped.floor')],
    NEEDS_NO_OTHER_HONEST_SIGNER: [recoverer('signatures.length < statement', 'signatures.length + 1 < statement')],
    PLEDGES_ITS_MOVED_LOG: [recoverer('this.#votedBeforeSigning ?? ', '')],
    TAKES_ANY_NEXT_HEIGHT: [
      inFile('consensus/chain/recovery/heights.ts')('Math.ceil((votedHeight + 1) / 4) * 4', 'votedHeight + 1'),
    ],
  },
  generations: {
    KEEPS_ITS_RAFT_ID: [generation('(draft, by, raftId,', '(draft, by, memberOf(tree, by).id,')],
    DROPS_UNCOMMITTED_ENTRIES: [generation('entry.index <= state.applied.index', 'true')],
    MOVES_ASIDE_BEFORE_THE_COMMIT: [
      swap('await syncDirectory(draftOf(directory))', 'await setAside(directory)'),
      swap('await move(readyOf(directory), directory)', ''),
    ],
    COMPARES_ONLY_NUMBERS: [
      inFile('node/mesh/cell/members/succession.ts')('id === identifyGeneration(tree)', 'number === own'),
    ],
    IGNORES_THE_NOTE: [generation('?? 0, above)', '?? 0)')],
  },
  restored: {
    ABSTAINS_ONLY_BEYOND_ITS_LOG: [
      participation('hasLostVotes: true', 'hasLostVotes: false'),
      participation('after.height + 2', 'after.height + 1'),
    ],
    IGNORES_LOST_ENTRIES: [inFile('consensus/raft/lost-entries.ts')('isVote && index < this.#had', 'false')],
  },
  summaries: {
    NEEDS_NO_MAJORITY: [inFile('consensus/chain/summaries/summary.ts')('signers.length * 2 > members.length', 'true')],
    SIGNS_OLD_REPORTS: [
      inFile('consensus/chain/summaries/summariser.ts')('reports.some((report) => this.#isTooOld(report))', 'false'),
    ],
    NAMES_WHAT_IS_NOT_REPEATED: [
      inFile('consensus/chain/summaries/summary-pool.ts')(' && isRepeated(held, held.summary.periodMs, now)', ''),
    ],
    NAMES_AFTER_A_HALT: [reportPool('time - openedAt <= maxAgeMs(policy)', 'true')],
    NAMES_ITS_LOG_AGAIN: [reportPool('undefined, -Infinity)', 'undefined, this.#now())')],
  },
  quiet: {
    REPEATS_AFTER_A_RESTART: [
      ownReports(
        'const used =',
        'this.#standing = report && { bytes, report, confirmedAt: this.#init.now() }; const used =',
      ),
    ],
    SIGNS_AGAIN_AFTER_A_RESTART: [ownReports('Math.max(report.epoch, openEpoch)', '0')],
    NEVER_WITHDRAWS: [ownReports('isOutdated || ', '')],
  },
  joining: {
    LISTS_EVERY_VOTER: [newcomers(' - LARGEST_LAG', ' - Infinity')],
    SIGNS_WITHOUT_A_SECOND_LOOK: [newcomers('.every(Boolean)', '.every(() => true)')],
  },
  pins: {
    DROPS_WITHOUT_ASKING: [
      inFile('node/files/pins/copies/release.ts')('if (pinned === 0) return false', 'return true'),
    ],
    ANSWERS_FOR_A_LEAVING_COPY: [
      inFile('node/files/pins/status.ts')(
        'allocations.filter((peerId) => !local || peerId === mesh.self)',
        '(local ? [mesh.self] : allocations)',
      ),
    ],
    IGNORES_A_NEW_REVISION: [reconciler('this.#pin(cid)?.revision === revision && ', '')],
  },
  folders: {
    SWAPS_ANY_HEAD: [
      inFile('node/extras/files/folders/home/commands.ts')('?? null) !== was)', '?? null) === -1)'),
      version('const hasFallen =', 'return; const hasFallen ='),
    ],
    ACCEPTS_AN_OLDER_LIST: [version('!continuesAccess(previous, next)', 'false')],
    UNSHARE_KEEPS_THE_KEY: [
      inFile('node/extras/files/folders/device/sharing.ts')(
        '[identityOf(), ...keyring.identities]',
        'keyring.identities',
      ),
    ],
    WRITERS_SIGN_LISTS: [
      inFile('node/extras/files/folders/format/access.ts')("roleOf(newest, peerIdOf(signer)) !== 'owner'", 'false'),
    ],
    TAKES_ANY_SIGNER: [
      version("?? 'reader') === 'reader'", "?? 'writer') === 'reader'"),
      version("=== 'reader')", "=== '')"),
    ],
    TRUSTS_AN_UNCOMMITTED_LIST: [
      inFile('node/extras/files/folders/home/server.ts')(
        "if (role === 'owner' ||",
        "if (op === 'commit' || role === 'owner' ||",
      ),
    ],
  },
  agents: {
    IGNORES_THE_GENERATION: [steps('agent?.generation !== item.generation', 'agent === undefined')],
    IGNORES_THE_STEP_COUNT: [steps('steps !== item.step || ', '')],
    IGNORES_THE_MAILBOX: [steps('!draft.has(mail.keyOf(consumed))', 'false')],
    MOVE_KEEPS_THE_GENERATION: [
      inFile('node/extras/compute/agents/commands.ts')(
        'Math.max(draft.index, agent.generation + 1)',
        'agent.generation',
      ),
    ],
  },
}
