import { buffer } from 'node:stream/consumers'
import type { Command } from 'commander'
import { recoveryRow, recoveryText } from '../../../consensus/light/recovery.ts'
import { elsewhere, suggest } from '../../../protocols/shared/advice.ts'
import { verifyBytes } from '../../../protocols/shared/signature.ts'
import { nodeWordPairs, readBounded, trustFlags, type TrustFlags } from '../../mesh/chain/index.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { countArgument, examples } from '../../base/cli/program.ts'
import { list } from '../../base/cli/text.ts'
import { proveName } from './routes.ts'

/** Adds `prove` and `verify` to the verb `name`. */
export function registerProofs(name: Command, io: Io): void {
  const prove = name
    .command('prove <name>')
    .description('export a proof of a name’s value, in any cell, that a third party can verify')
    .requiredOption('-o, --output <file>', 'a new file, or - for stdout')
    .option('--from <height>', 'start the proof at this epoch, for a verifier who has its checkpoint', countArgument(1))
    .action(async (asked: string, { output, from }: { output: string; from?: number }) => {
      const proof = await proofOf(await buffer(createClient(io).bytes(proveName, { name: asked, from })))
      const { saveProof } = await import('../../mesh/chain/index.ts')
      await saveProof(io, { ...proof, output, verb: ['name', 'verify'] }, { name: asked, output }, `saved to ${output}`)
    })
  examples(prove, 'kairos name prove site -o site.proof')

  const verify = name
    .command('verify <file>')
    .description('verify a proof from `name prove`, and print the name’s value; no node is needed')
  trustFlags(verify).action(async (file: string, flags: TrustFlags) => {
    const bytes = await readBounded(file, suggest`give a file that ${elsewhere('name prove')} wrote`, io.signal)
    const document = await verified(io, flags, bytes)
    await io.document(document, (width) =>
      list(
        [
          ['name', `${document.cell}/${document.name}`],
          ['stands for', document.cid],
          ['set', `${document.time}, asked of ${document.by}`],
          ['proved by', `epoch ${document.epoch.height}, and entry ${document.index} of the cell`],
          ['trusted', `the ${document.trust} of the mesh “${document.mesh.name}” (${document.mesh.id})`],
          ...nodeWordPairs(document.trustedNode),
          ...document.recoveries.map((recovery): [string, string] => ['break', recoveryText(recovery)]),
        ],
        width,
      ),
    )
  })
  examples(verify, 'kairos name verify site.proof', 'kairos name verify site.proof --genesis genesis.json --json')
}

async function proofOf(file: Uint8Array) {
  const { decodeNameProof } = await import('../../../consensus/light/name-proof.ts')
  return { file, epochIn: () => decodeNameProof(file).epoch }
}

async function verified(io: Io, flags: TrustFlags, bytes: Uint8Array) {
  const { verifyTrusting } = await import('../../mesh/chain/index.ts')
  const { verifyName } = await import('../../../consensus/light/name-proof.ts')
  const { cidText } = await import('../../../consensus/light/text.ts')
  const { cell, name, versions, index, epoch, trustedNode } = await verifyTrusting(
    io,
    flags,
    await proofOf(bytes),
    (trust) => verifyName(bytes, { ...trust, verify: verifyBytes }),
  )
  const { header, mesh } = epoch
  const timed = versions.map(({ cid, by, time }) => ({ cid, by, time: new Date(time).toISOString() }))
  return {
    cell,
    name,
    ...timed[0]!,
    versions: timed,
    index,
    epoch: { height: header.height, time: new Date(header.time).toISOString() },
    trust: epoch.trust,
    trustedNode,
    recoveries: epoch.recoveries.map(recoveryRow),
    mesh: { id: cidText(mesh), name: epoch.name },
  }
}
