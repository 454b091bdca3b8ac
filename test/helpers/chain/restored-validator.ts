import { startParticipant } from './participant.ts'

const validators = [0, 1, 2, 3].map((number) => ({ key: new Uint8Array(32).fill(number), power: 1 }))

/** The real state machine of one of four validators, on a disk of two numbers. */
export function validatorOn(disk: { epochs: number; wal: number }) {
  const facts = {
    get chain() {
      return { height: disk.epochs, validators, nextValidators: validators }
    },
    get logHeight() {
      return disk.wal
    },
  }
  const participant = startParticipant(facts, {
    commit: async (epochs) => void (disk.epochs = epochs.at(-1).certificate.height),
    async moveLog(height) {
      if (height < disk.wal) throw new Error('the log cannot go back')
      disk.wal = height
    },
  })
  const decided = (isSigned, at) => ({
    certificate: { height: disk.epochs + 1 + at, signatures: isSigned ? [{ validator: validators[0].key }] : [] },
  })
  return {
    isVoting: () => participant.state.duty === 'voting',
    /** A peer answers that it has no later epoch. */
    async release() {
      const fetched = disk.epochs
      await participant.send({ type: 'ready', fetched })
      await participant.send({ type: 'surveyed', fetched, heads: [{ id: 'peer', height: fetched, lowest: 1 }] })
    },
    /** Takes the next epochs. Each argument says whether the certificate has this validator's signature. */
    fetch: (...signed: boolean[]) => participant.commit(signed.map(decided)),
  }
}
