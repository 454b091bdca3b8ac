import type { Command } from 'commander'
import { buffer } from 'node:stream/consumers'
import { recoveryText } from '../../../../consensus/light/recovery.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { exportEpoch, listEpochs, showEpoch } from '../routes.ts'
import type { EpochRow } from '../schemas.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { epochsText, epochText, listClaims, resolutionPairs } from '../text.ts'
import { STDOUT } from '../../../base/cli/output.ts'
import { usualCid } from '../../../../protocols/shared/content-path.ts'
import { noteCut, widthOf, type Io } from '../../../base/cli/io.ts'
import { countArgument, defaultVerb, examples, longFlag, type Register } from '../../../base/cli/program.ts'
import type { VerifiedEpoch } from './epoch-file.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { nodeWordPairs, readBounded, trustFlags, type NodeWord, type TrustFlags } from '../proofs/flags.ts'

const MAX_LISTED = 1000
const LONG_HELP = 'also show the mean, the median and |T|² of the sensors'
/** A CID prefix needs ten characters, because all epoch CIDs share the first seven. */
const CID_PREFIX = /^[a-z][a-z2-7]{9,}$/i

export const register: Register = (program, io) => {
  const epoch = program.command('epoch').description('list, export and verify epochs, the signed blocks of the chain')
  examples(epoch, 'kairos epoch ls')
  registerLs(epoch, io)
  registerShow(epoch, io)
  registerExport(epoch, io)
  registerVerify(epoch, io)
}

function registerLs(epoch: Command, io: Io): void {
  const command = longFlag(defaultVerb(epoch, 'ls'), io)
    .description('list final epochs, the newest first')
    .option('--from <height>', 'list upward from this height', countArgument(1))
    .option('--limit <n>', 'how many to list, at most 1000', countArgument(1, 1000), 20)
    .action(async (flags: { from?: number; limit: number }) => {
      const shown: EpochRow[] = []
      for await (const row of createClient(io).rows(listEpochs, flags)) {
        shown.push(row)
        if (io.flags.json) await io.row(row, () => '')
      }
      if (!io.flags.json) await io.write(epochsText(shown, widthOf(io)))
      if (shown.length === 0)
        io.note(`no epoch${flags.from === undefined ? '' : ` from ${flags.from} on`} is final yet`)
      if (shown.length === flags.limit) noteCut(io, restOf(shown.at(-1)!.height, flags))
    })
  examples(command, 'kairos epoch ls --limit 5', 'kairos epoch ls --from 1 --limit 5')
}

/** Says how to get the epochs beyond the last one of a full page. A node may not keep the earliest ones. */
function restOf(last: number, { from, limit }: { from?: number; limit: number }): string | undefined {
  if (from !== undefined) return `there may be more: --from ${last + 1}`
  if (last === 1) return undefined
  return `there may be earlier epochs: --from ${Math.max(1, last - limit)}, or a higher --limit`
}

function registerShow(epoch: Command, io: Io): void {
  const command = longFlag(epoch.command('show'), io, LONG_HELP)
    .argument('[height]', 'a height, latest, or a CID prefix', epochArgument)
    .description('show an epoch (the latest by default) with its T_global, reports and signers')
    .action(async (epoch?: number | string) => {
      const client = createClient(io)
      const document = await client.ask(showEpoch, { height: await heightOf(client, epoch) })
      await io.document(document, (width) => epochText(document, width, io.isLong))
    })
  examples(command, 'kairos epoch show', 'kairos epoch show 7 --json')
}

interface ExportFlags {
  from?: number
  report?: string
  output?: string
}

function registerExport(epoch: Command, io: Io): void {
  const command = epoch
    .command('export')
    .argument('<height>', 'a height, latest, or a CID prefix', epochArgument)
    .description('export an epoch with everything that a third party needs to verify it')
    .option('--from <height>', 'start the proof at this epoch, for a verifier who has its checkpoint', countArgument(1))
    .option(
      '--report <node>',
      'prove that the epoch contains a report of the named node; by default that of the local node, if any',
    )
    .option('-o, --output <file>', 'the output file; stdout by default, unless that is a terminal')
    .action(async (epoch: number | string, { from, report, output = STDOUT }: ExportFlags) => {
      const client = createClient(io)
      const height = (await heightOf(client, epoch)) ?? 'latest'
      const file = await buffer(client.bytes(exportEpoch, { height, from, report }))
      const { saveProof } = await import('../proofs/cli-save.ts')
      await saveProof(io, { file, output, verb: ['epoch', 'verify'] }, { height, output }, `saved to ${output}`)
    })
  examples(command, 'kairos epoch export 7 -o epoch-7.kairos', 'kairos epoch export latest | wc -c')
}

/** A number is a height. */
function epochArgument(text: string): number | string {
  return text === 'latest' || CID_PREFIX.test(text) ? text : countArgument(1)(text)
}

/** Resolves a CID prefix among the newest epochs, which are those that `epoch ls` shows. */
async function heightOf(client: Client, epoch: number | string | undefined): Promise<number | 'latest' | undefined> {
  if (epoch === undefined || epoch === 'latest' || typeof epoch === 'number') return epoch
  const found: number[] = []
  for await (const { cid, height } of client.rows(listEpochs, { limit: MAX_LISTED }))
    if (cid.startsWith(usualCid(epoch))) found.push(height)
  const [height, ...others] = found
  if (height !== undefined && others.length === 0) return height
  const how = height === undefined ? 'none' : `${found.length}`
  throw new CodedError(
    'E_INVALID_INPUT',
    `among the newest ${MAX_LISTED} epochs, ${how} have a CID that begins with ${epoch}`,
    {
      hint: `give its height; ${kairos('epoch ls')} lists them`,
    },
  )
}

const MESH = 'bafyreibktxmqsilj77dmhxsyuwoipknvlebezzrgwysixtpkpa3qyj2vtq'

/** Registers `epoch verify FILE`, which works without a running node. */
function registerVerify(epoch: Command, io: Io): void {
  const command = longFlag(epoch.command('verify <file>'), io, LONG_HELP).description(
    'verify the signatures of an exported epoch; no node is needed',
  )
  trustFlags(command).action(async (file: string, flags: TrustFlags) => {
    const { verifyEpochFile } = await import('./epoch-file.ts')
    const { verifyTrusting } = await import('../proofs/cli-trust.ts')
    const bytes = await readBounded(file, suggest`give a file that ${elsewhere('epoch export')} wrote`, io.signal)
    const verified = await verifyTrusting(io, flags, { file: bytes }, (trust) => verifyEpochFile(bytes, trust))
    await io.document(
      verified,
      (width) => `${verifiedText(verified, width)}\n${epochText(verified.epoch, width, io.isLong)}`,
    )
  })
  examples(
    command,
    'kairos epoch verify epoch-7.kairos',
    'kairos epoch verify epoch-7.kairos --genesis genesis.json --json',
    `kairos epoch verify epoch-7.kairos --checkpoint 5:${MESH}`,
  )
}

/** Shows the root of trust and the path of the proof. */
function verifiedText(verified: VerifiedEpoch & { trustedNode: NodeWord | null }, width: number | undefined): string {
  const { trust, path, recomputed, epoch } = verified
  return list(
    [
      ['valid', 'yes'],
      ['trusted', trustedText(verified)],
      ...nodeWordPairs(verified.trustedNode),
      ['way', wayText(trust, path)],
      ...verified.recoveries.map((recovery): [string, string] => ['break', recoveryText(recovery)]),
      [
        'recomputed',
        recomputed
          ? `T_global, median, decision${epoch.reference === 'mesh' ? ', frequency, dissenters' : ''}${epoch.event ? ', event' : ''}${epoch.split ? ', split' : ''}${epoch.clocks ? ', clocks' : ''} and time, from the reports${epoch.clocks ? ', the votes' : ''} and the state in the file`
          : 'no: the file does not hold the state before the epoch, so the word of its signers stands for T_global',
      ],
      ...reportPairs(verified),
      ...resolutionPairs(verified.resolutions),
    ],
    width,
  )
}

function reportPairs({ report }: VerifiedEpoch): [string, string][] {
  if (report === undefined) return []
  const fate = report.counted ? 'it was counted' : 'it counted as zero, because it has another rhythm or reference'
  return [
    ['report', `the report of ${printable(report.name)} is in the summary of the cell ${report.cell}; ${fate}`],
    ...listClaims(report),
  ]
}

function trustedText({ trust, mesh, checkpoint }: VerifiedEpoch): string {
  const name = `the mesh “${mesh.name}” (${mesh.id})`
  return trust === 'genesis' || checkpoint === null
    ? `the genesis of ${name}`
    : `the checkpoint ${checkpoint.height}:${checkpoint.cid}, of ${name}`
}

function wayText(trust: VerifiedEpoch['trust'], path: readonly number[]): string {
  if (path.length === 1) return 'none: the checkpoint is this epoch'
  const between = path.slice(1, -1)
  const over = between.length === 0 ? '' : ` over ${between.length === 1 ? 'epoch' : 'epochs'} ${between.join(', ')}`
  return `from the ${trust}${over} to epoch ${path.at(-1)}, more than a third of the known power each time`
}
