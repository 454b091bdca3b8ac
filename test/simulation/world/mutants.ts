/** Planted faults, as changes of today's sources. A story of the same name in `test/world/mutants` finds each. */
import type { Variant } from '../system/build.ts'
import { SCALED } from './aged.ts'

interface Mutant extends Pick<Variant, 'changes'> {
  /** The check that must fail. */
  check: RegExp
}

const MACHINE = 'consensus/chain/participation/machine.ts'

export const MUTANTS: Record<string, Mutant> = {
  'revocations-ignored': {
    changes: [
      ['node/mesh/membership/verifier.ts', /return this\.#isRevokedHere\(peerId, cell\) \|\|.*/, 'return false'],
    ],
    check: /a revoked key is admitted/,
  },
  'a-cid-gives-access': {
    changes: [
      ['node/files/shared-content/access.ts', /if \(reader === undefined \|\| .*\) return false/, 'return true'],
    ],
    check: /private content leaves its cell/,
  },
  'keeper-is-not-awaited': {
    changes: [['node/files/names/keepers.ts', 'if (!isSetName(tree, name)) return false', 'return false']],
    check: /gives up a data set too early/,
  },
  'versions-share-a-claim': {
    changes: [['node/files/pins/claims/version-claims.ts', /\/\$\{descending\(number\)\}`/, '/0`']],
    check: /a listed version is not kept/,
  },
  'doctor-always-content': {
    changes: [['node/mesh/cell/checks.ts', '?? leadership(parts, cell, nameOf)', "?? good('cell', 'fine')"]],
    check: /doctor looks healthier/,
  },
  'allocation-counts-as-copy': {
    changes: [['node/files/pins/status.ts', 'return said.copy', "return { ...said.copy, status: 'pinned' }"]],
    check: /pin status counts a copy that does not exist/,
  },
  'start-trusts-packs': {
    changes: [
      ['node/files/content/blocks/block-storage.ts', 'await this.check.reviewPacks(false).catch(ignoreDiskError)', ''],
    ],
    check: /a start counts a copy whose pack is lost/,
  },
  'empty-directory-is-a-new-store': {
    changes: [['node/app/start/storage.ts', 'refuseStoreFaults(findStoreFaults(survey))', '']],
    check: /a late drive hides/,
  },
  'writes-not-synced': {
    changes: [['node/base/storage/database.ts', 'batch(operations, { sync })', 'batch(operations, { sync: false })']],
    check: /an acknowledged write is lost|a store breaks on a sound disk/,
  },
  'right-leaves-with-founder': {
    changes: [
      ['consensus/cell-state/roster-commands.ts', "of ['found', 'issue'] as const", "of ['issue'] as const"],
      ['node/mesh/cell/members/roster.ts', 'holders().length > 0', 'false'],
    ],
    check: /a cell has lost a right/,
  },
  'operator-revokes-another': {
    changes: [
      ['node/mesh/cell/members/removal.ts', '    this.#requireOwn(peerId)\n', ''],
      ['node/mesh/membership/verifier.ts', 'cell === this.#init.self.cell || !this.isOperator(cell)', 'true'],
    ],
    check: /the advice does not mend|roster|lost its seat|new generation without an accident/,
  },
  'former-member-takes-over': {
    changes: [
      ['node/mesh/cell/members/departed.ts', "if (entry?.status !== 'left') return", 'return'],
      ['node/mesh/cell/recovery/generation-watch.ts', "status === 'active'", "status !== 'revoked'"],
      ['node/mesh/membership/verdict.ts', 'if (isLeft && ', 'if (false && '],
    ],
    check: /a former member pauses|new generation without an accident|the advice does not mend/,
  },
  'vote-during-the-trial': {
    changes: [
      ['node/mesh/cell/service.ts', 'if (raftId !== FOUNDER_RAFT_ID) await awaitTrial', 'if (false) await awaitTrial'],
    ],
    check: /a cell that has worked needs a new generation/,
  },
  'stolen-key-is-restored': {
    changes: [['node/ops/recover/request.ts', 'isSelfStolen = stolen.length < named.length', 'isSelfStolen = false']],
    check: /a stolen only node gets no new key/,
  },
  'latest-fork-is-common': {
    changes: [['consensus/cell-state/common-state.ts', '= isLeft ? left : right', '= theirs!.at(-2)!']],
    check: /an export invents a removal/,
  },
  'sleeper-counts-as-absent': {
    changes: [
      ['node/mesh/chain/recovery/problems.ts', ' && !reachesCell?.(cell)', ''],
      [
        'node/ops/recover/facts.ts',
        'cell === node.membership.self.cell || connected.length > 0',
        'members.some(({ isConnected }) => isConnected)',
      ],
    ],
    check: /recover calls its own cell absent/,
  },
  'one-guessed-time': {
    changes: [
      ['node/mesh/time/guarded-clock.ts', /return Math\.floor\(Math\.max\(this\.#system, .*/, 'return this.now()'],
    ],
    check: /an expired token is admitted/,
  },
  'one-validator-vouches-for-clocks': {
    changes: [['consensus/chain/clocks.ts', 'isOneHonest((power += weight), total)', '(power += weight) > 0']],
    check: /no epoch signs the clocks as they are/,
  },
  'checkpoint-in-doubt': {
    changes: [['node/extras/files/folders/home/upkeep.ts', ' || isUnconfirmed', '']],
    check: /a version leaves the history early/,
  },
  'unguarded-old-date': {
    changes: [['node/mesh/time/guarded-clock.ts', 'aheadMs < -TOLERATED_AHEAD_MS', 'false']],
    check: /doctor overlooks a wrong date/,
  },
  'unmounted-drive-deletes': {
    changes: [
      ['node/extras/files/folders/sync/marker.ts', /if \(facts !== undefined && .*/, 'return facts ?? {}'],
      ['node/extras/files/folders/sync/folder.ts', 'return known !== null &&', 'return false &&'],
    ],
    check: /a folder loses a file/,
  },
  'sole-validator-holds-back': {
    changes: [[MACHINE, "way === 'replay' && runsEngine(state)", "way === 'replay'"]],
    check: /two final epochs conflict/,
  },
  'recovery-needs-extensions': {
    changes: [[MACHINE, 'if (findTerms(facts) !== undefined) return false', '']],
    check: /the advice does not mend "chain/,
  },
  'promise-counts-as-progress': {
    changes: [...SCALED, [MACHINE, "lacksProgress(state, facts, 'replay')", 'false']],
    check: /a node gets no new epoch/,
  },
  'skip-without-extensions': {
    changes: [[MACHINE, '[...after.lastValidators, ...after.validators].some(isOwn)', 'false']],
    check: /a node gets no new epoch/,
  },
  'request-lapses-in-a-skip': {
    changes: [...SCALED, [MACHINE, 'when(isOlder && ', 'when(false && ']],
    check: /a node gets no new epoch/,
  },
  'no-catching-up': {
    changes: [...SCALED, [MACHINE, 'if (from.length === 0) return', 'return']],
    check: /the chain does not grow|the advice does not mend "chain/,
  },
}
