import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { BftDriver } from '../../../consensus/bft/index.ts'
import { Validating } from '../../../node/mesh/chain/validating.ts'

const privateKey = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32))

/** The real `Validating` of one of four validators, on a disk of two numbers and with a driver that only stores epochs. */
export function validatorOn(disk: { epochs: number; wal: number }) {
  const commit = async (_block, { height }) => void (disk.epochs = height)
  const application = {
    commit,
    commitAll: (decided) => commit(undefined, decided.at(-1).certificate),
    async nameAnew() {},
  }
  const localChain = {
    application,
    get state() {
      return { height: disk.epochs, validators: [1, 2, 3, 4] }
    },
  }
  const wal = {
    get height() {
      return disk.wal
    },
    async append(height) {
      if (height < disk.wal) throw new Error('the log cannot go back')
      disk.wal = height
    },
    reports: async () => [],
  }
  const log = { warn() {}, error() {} }
  const validating = new Validating({ privateKey, localChain, wal, log, config: {}, mayVote: () => true })
  async function withoutEngine(action) {
    const { start } = BftDriver
    BftDriver.start = () => ({ synced: commit, async stop() {} })
    await action().finally(() => (BftDriver.start = start))
  }
  const decided = (isSigned, at) => ({
    certificate: {
      height: disk.epochs + 1 + at,
      signatures: isSigned ? [{ validator: privateKey.publicKey.raw }] : [],
    },
  })
  return {
    isVoting: () => validating.isRunning,
    release: () => withoutEngine(() => validating.release()),
    /** Takes the next epochs. Each argument says whether the certificate has this validator's signature. */
    fetch: (...signed: boolean[]) => withoutEngine(() => validating.synced(signed.map(decided))),
  }
}
