/** Connects the chain's state machine (consensus/chain/README.md) to this node's disk, engine and log. */
import { isBeyondTrust } from '../../../consensus/chain/age.ts'
import { Participant } from '../../../consensus/chain/participation/participant.ts'
import type { Facts, Notice } from '../../../consensus/chain/participation/types.ts'
import { parseCheckpoint } from '../../../consensus/light/text.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { LocalChain } from './epochs/local-chain.ts'
import { findOwnRecovery } from './recovery/own-cell.ts'
import type { ChainRecovery } from './recovery/service.ts'
import type { ChainServiceInit } from './types.ts'
import type { Validating } from './validating.ts'

const NOTICES: Record<Notice, [level: 'warn' | 'error', message: string]> = {
  'lost-votes': ['warn', 'this node was restored from an older copy, and fetches what it signed since then'],
  'log-ahead': [
    'error',
    'this node may have voted in later epochs than it stores, so it does not vote until it has fetched them',
  ],
  duplicate: ['error', 'another machine signs with the key of this node: this one stops voting'],
}

interface ParticipationInit extends ChainServiceInit {
  localChain: LocalChain
  pace: Facts['pace']
  recovery: () => ChainRecovery
  /** It is called only on a full node. */
  engine: () => Validating
  wake: () => void
}

export function createParticipant(init: ParticipationInit): Participant {
  const { localChain, libp2p, recovery, engine, wake, onFatal } = init
  const log = init.log.forComponent('kairos:mesh')
  return new Participant({
    facts: viewFacts(init),
    clock,
    startEngine: () => engine().start(),
    stopEngine: () => engine().stop(),
    commit: (epochs, isRunning) => (isRunning ? engine().commit(epochs) : localChain.application.commitAll(epochs)),
    moveLog: (height) => localChain.wal!.append(height, []),
    renewRequest: (height) => recovery().recoverer.renew(height),
    markUnconfirmed: () => localChain.chain.setUnconfirmed(true),
    askForRecoveries(ids) {
      for (const peer of libp2p.getPeers()) if (ids.includes(peer.toString())) recovery().ask(peer)
    },
    wake,
    notify(notice) {
      const [level, message] = NOTICES[notice]
      log[level](message, { height: localChain.state.height })
    },
    onStep(from, { chain: { height } }, { type: cause }, { state: to }) {
      if (to.route !== from.route)
        log.debug('the route to epochs changed', { from: from.route, to: to.route, cause, height })
      if (to.duty === from.duty) return
      log.info('the duty on the chain changed', { from: from.duty, to: to.duty, cause, height })
      if (to.duty === 'pledged') recovery().wake()
    },
    onFatal,
  })
}

function viewFacts(init: ParticipationInit): Facts {
  const { localChain, membership, config, cell } = init
  const self = { key: init.privateKey.publicKey.raw, cell: membership.self.cell }
  return {
    self,
    // A witness fetches every epoch that it can get, even if it will prune it.
    keep: init.role === 'evidence' ? 0 : localChain.chain.keep,
    polls: init.pollMs !== undefined,
    configured: config.checkpoint === undefined ? undefined : parseCheckpoint(config.checkpoint),
    ticket: init.ticketCheckpoint,
    inviter: membership.inviter,
    knowsPeers: init.knowsPeers,
    pace: init.pace,
    get chain() {
      return localChain.state
    },
    get logHeight() {
      return localChain.wal?.height
    },
    get isLogBlank() {
      return localChain.wal?.isBlank
    },
    get memory() {
      return init.recovery().recoverer.memory
    },
    get ownRecovery() {
      return cell && findOwnRecovery(self.cell, cell.tree, localChain.state)
    },
    get isExpired() {
      return isBeyondTrust(init.latest() - localChain.state.time, localChain.state.policy)
    },
    get genesisAgeMs() {
      return (init.system ?? machineTime)() - membership.genesis.created
    },
    get nowMs() {
      return clock.now()
    },
  }
}
