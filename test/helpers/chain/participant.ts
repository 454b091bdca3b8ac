import { Participant, type ParticipantPorts } from '../../../consensus/chain/participation/participant.ts'
import type { Facts } from '../../../consensus/chain/participation/types.ts'
import { NO_RECOVERY } from '../../../consensus/chain/recovery/types.ts'

const ignore = async (): Promise<void> => undefined

/** Completes the facts of a node that has no vote and keeps all epochs. The given properties stay live. */
export function completeFacts(given: Partial<Facts>): Facts {
  const usual = {
    self: { key: new Uint8Array(32), cell: 'home' },
    memory: NO_RECOVERY,
    keep: 0,
    polls: false,
    isExpired: false,
    knowsPeers: false,
    genesisAgeMs: 0,
    pace: { silenceMs: 0, signEveryMs: 1000 },
    nowMs: 0,
  }
  return Object.defineProperties(usual, Object.getOwnPropertyDescriptors(given)) as Facts
}

/** Starts the chain's state machine. The ports that are not given do nothing. */
export function startParticipant(facts: Partial<Facts>, given: Partial<ParticipantPorts> = {}): Participant {
  const ports: ParticipantPorts = {
    facts: completeFacts(facts),
    clock: { after: () => ignore },
    startEngine: ignore,
    stopEngine: ignore,
    commit: ignore,
    moveLog: ignore,
    renewRequest: ignore,
    markUnconfirmed: ignore,
    askForRecoveries: ignore,
    wake: ignore,
    notify: ignore,
    onStep: ignore,
    onFatal(cause) {
      throw cause
    },
    ...given,
  }
  const participant = new Participant(ports)
  participant.send({ type: 'started' }).catch(ports.onFatal)
  return participant
}

/** What a `ChainSync` needs to replay epochs into a `LocalChain`, on a node that neither votes nor skips. */
export function observeChain(localChain) {
  const facts = {
    get chain() {
      return localChain.state
    },
  }
  return {
    participant: startParticipant(facts, { commit: (epochs) => localChain.application.commitAll(epochs) }),
    describe: () => ({ isFellow: false, isAcross: false }),
    skip: async () => [],
  }
}
