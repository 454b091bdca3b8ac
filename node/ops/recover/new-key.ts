// A revocation is final, so a node whose key is revoked continues its cell under a new one.
import { createReadStream } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { exchangeKey } from '../../../consensus/cell-state/index.ts'
import { chainCodec, issueCertificate } from '../../../protocols/admission/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Io } from '../../base/cli/io.ts'
import { writeNew } from '../../base/cli/output.ts'
import { openNodeKey, sealOf } from '../../base/sealing/node-key.ts'
import { ensureDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { formatNodeKey } from '../../base/storage/key-file.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import {
  certifiedName,
  createLookout,
  openSurvived,
  originOf,
  readSuperseded,
  resealSecrets,
  startGeneration,
  withStoppedCell,
} from '../../mesh/cell/index.ts'
import { reassignEpochs } from '../../mesh/chain/index.ts'
import { commitRestore, placesOf, stagedOf } from '../backup/index.ts'
import { formerKeyFile } from './exports/files.ts'
import { pathsOf } from './local-node.ts'
import { refusal } from './plan.ts'

/**
 * Prepares everything beside its place and commits it as a restore does, so a crash leaves either key with its stores.
 * The node signs its own certificate, which proves nothing: others admit it by a line, and then as a signer.
 *
 * @returns where the replaced files are kept
 */
export function takeNewKey(io: Io, isStolen: boolean, seeksMembers = false): Promise<string[]> {
  return withStoppedCell(io, async (stopped) => {
    const paths = await pathsOf(io)
    if ((await sealOf(paths.key)) !== undefined)
      throw refusal(
        'the key of this node is sealed',
        `run ${kairos('key unseal')} first, and seal the new key afterwards`,
      )
    const [former, key] = [await openNodeKey(paths.key), await generateKeyPair('Ed25519')]
    const [old, peerId] = [stopped.self.peerId, key.publicKey.toString()]
    const owner = { ...stopped.owner, peerId }
    const { cell, chain, wal, journal } = placesOf(paths)
    const targets = [cell, chain, wal, journal, paths.certificate, paths.key, formerKeyFile(paths)]
    for (const path of [...targets.map(stagedOf), `${stagedOf(cell)}.ready`])
      await rm(path, { recursive: true, force: true })
    const { exchangeOwner } = await loadRescue()
    const survived = await openSurvived(stopped)
    if (survived === undefined) throw new CodedError('E_CELL_NO_STATE', 'this node has no copy of its cell’s state')
    try {
      let ownsFolders = false
      const tree = exchangeKey(survived.state.tree, old, peerId, (draft) => {
        resealSecrets(draft, former, peerId)
        ownsFolders = exchangeOwner?.(draft, old, peerId) ?? false
      })
      const name = certifiedName(survived.state.tree, old) || stopped.self.name
      const terms = { mesh: owner.meshId, cell: owner.cell, subject: peerId, issuer: peerId, issued: Date.now() }
      const certificate = await issueCertificate(key, { ...terms, name, role: 'full', rights: ['issue'] })
      const above = (await readSuperseded(cell))?.number ?? 0
      await startGeneration({
        directory: stagedOf(cell),
        owner,
        origin: originOf(stopped),
        lookout: seeksMembers ? await createLookout(io, stopped, survived) : 'diagnosed',
        tree,
        committed: survived.committed.tree,
        cause: 'recover',
        above,
        revoke: [old],
        stolen: isStolen ? [old] : [],
      })
      await writeFileDurable(stagedOf(paths.certificate), chainCodec.encode([certificate]))
      await writeFileDurable(stagedOf(paths.key), formatNodeKey(key))
      if (ownsFolders) await writeFileDurable(stagedOf(formerKeyFile(paths)), formatNodeKey(former))
    } finally {
      await survived.close()
    }
    await ensureDirectory(stagedOf(chain))
    for (const name of await readdir(chain))
      await writeNew(join(stagedOf(chain), name), createReadStream(join(chain, name)), 0o600, true)
    await reassignEpochs(stagedOf(chain), owner)
    for (const place of [wal, journal]) await ensureDirectory(stagedOf(place))
    return commitRestore(paths.root, targets)
  })
}
