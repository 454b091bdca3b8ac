import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, listArgument } from '../../../base/cli/program.ts'
import { createStatusLine } from '../../../base/cli/progress.ts'
import { list, printable } from '../../../base/cli/text.ts'
import { isMissing } from '../../../base/storage/storage-error.ts'
import { nodeWordPairs, trustFlags, type TrustFlags } from '../../../mesh/chain/index.ts'
import type { ReadFile } from '../log-files.ts'
import { journalStatus, readTlog } from '../routes.ts'
import { describeState } from '../sentences.ts'
import type { Fixed } from '../verify-fixed.ts'
import type { Older, VerifiedLog } from '../verify-log.ts'

/** Twice the maximum size of a proof, because the file may have been saved as UTF-16. */
const MAX_TEXT_BYTES = 131_072

interface ProofFlags extends TrustFlags {
  witness?: string[]
  epoch?: string
}

export function registerVerify(journal: Command, io: Io): void {
  const command = journal
    .command('verify')
    .argument('<what>', 'a proof file or journal directory (no node is needed), or a node whose journal is stored here')
    .option('--since <file>', 'an older head or copy of the journal, to detect whether its node has rewritten it since')
    .option(
      '--witness <a,b>',
      'verifier keys of witnesses that must all have signed the proof; exit code 4 otherwise',
      listArgument,
    )
    .option('--epoch <file>', 'the epoch that anchors the proof, as written by `journal prove`')
  trustFlags(command)
    .description('verify a proof or a whole journal, and name the first entry that was changed')
    .action(async (what: string, { since, ...flags }: ProofFlags & { since?: string }) => {
      const kind = await kindOf(what)
      if (kind === 'file') {
        if (since !== undefined) throw new CodedError('E_USAGE', '--since is for whole journals, not for a proof')
        return verifyFile(io, what, flags)
      }
      const [flag] = Object.keys(flags).map((name) => name.replace('Period', '-period'))
      if (flag !== undefined) throw new CodedError('E_USAGE', `--${flag} is for a proof, not for whole journals`)
      const [{ verifyLog }, { filesIn }] = await Promise.all([import('../verify-log.ts'), import('../log-files.ts')])
      const read = kind === 'directory' ? filesIn(what) : named(what, filesOfNode(createClient(io), what))
      const older = since === undefined ? undefined : await olderOf(since)
      const status = createStatusLine(io)
      let files = 0
      const counted: ReadFile = (path) => {
        status.show(() => `${(files += 1)} files`)
        return read(path)
      }
      const verified = await verifyLog(counted, what, older).finally(() => status.clear())
      await io.document(verified, () => verifiedText(verified))
    })
  examples(
    command,
    'kairos journal verify entry.tlog-proof --epoch entry.kairos',
    'kairos journal verify mirror --since old-mirror',
    'kairos journal verify one',
  )
}

export function registerExport(journal: Command, io: Io): void {
  const command = journal
    .command('export')
    .argument('<directory>', 'the output directory, which must not exist yet')
    .option('--peer <peer>', 'use the local copy of another node’s journal (name or peer id)')
    .description('export a whole journal as files that anyone can verify (C2SP tlog-tiles)')
    .action(async (directory: string, { peer }: { peer?: string }) => {
      const [{ writeLog }, { createWhole }] = await Promise.all([
        import('../log-files.ts'),
        import('../../../base/cli/output.ts'),
      ])
      const client = createClient(io)
      const read = filesOfNode(client, peer ?? (await client.ask(journalStatus)).origin.split('/')[2]!)
      let size = 0
      await createWhole(directory, async (place) => void (size = await writeLog(read, place)))
      await io.document({ directory, size }, () => `${size} entries in ${printable(directory)}\n`)
    })
  examples(command, 'kairos journal export mirror', 'kairos journal export mirror --peer one')
}

/** A directory without a checkpoint is not a journal, so the argument is then taken as a node's name. */
async function kindOf(what: string): Promise<'file' | 'directory' | 'node'> {
  try {
    if (!(await stat(what)).isDirectory()) return 'file'
    await stat(join(what, 'checkpoint'))
    return 'directory'
  } catch (error) {
    if (isMissing(error)) return 'node'
    throw error
  }
}

/** Reads the files of a journal that a node holds: its own, or a copy. */
function filesOfNode(client: Client, peer: string): ReadFile {
  return async (path) => {
    try {
      return await readUpTo(client.bytes(readTlog, { rest: `${peer}/${path}` }))
    } catch (error) {
      if (codeOf(error) === 'E_JOURNAL_EMPTY') return undefined
      throw error
    }
  }
}

const NOBODY = new Set(['E_MEMBER_UNKNOWN', 'E_NODE_NOT_RUNNING'])

/** The user may have meant a file when no node has the name. */
function named(what: string, read: ReadFile): ReadFile {
  return (path) =>
    read(path).catch((error: unknown) => {
      if (!NOBODY.has(codeOf(error))) throw error
      throw new CodedError(
        'E_INVALID_INPUT',
        `${what} is not a proof or a journal, and looking it up as a node failed: ${messageOf(error)}`,
        {
          hint: 'name a proof, a directory that holds a journal, or a node whose journal is here',
        },
      )
    })
}

async function verifyFile(io: Io, file: string, { witness, epoch, ...flags }: ProofFlags): Promise<void> {
  if (epoch === undefined && (flags.genesis ?? flags.trustingPeriod) !== undefined)
    throw new CodedError('E_USAGE', '--genesis and --trusting-period need --epoch', {
      hint: 'name the epoch that anchors the proof',
    })
  if (witness?.length === 0)
    throw new CodedError('E_USAGE', '--witness is empty', {
      hint: 'give the verifier key of a witness, or omit the flag',
    })
  const { verifyProof } = await import('../verify.ts')
  const text = await textIn(file)
  const proven = verifyProof(text, file, witness)
  const fixed =
    epoch === undefined ? null : await (await import('../verify-fixed.ts')).verifyFixed(io, text, epoch, flags)
  const { recoveryText } = await import('../../../../consensus/light/recovery.ts')
  await io.document({ ...proven, fixed }, () =>
    list([
      ['entry', `${proven.row.index} of ${proven.size}`],
      ['node', proven.peerId],
      ['mesh', proven.meshId],
      ['time', proven.row.time],
      [proven.row.type, printable(JSON.stringify(proven.row.data))],
      ...(proven.row.state ? [['state', describeState(proven.row.state)] as [string, string]] : []),
      ['checked by', proven.witnesses.length === 0 ? 'nobody but its node' : proven.witnesses.join(', ')],
      ...(fixed === null ? [] : [['fixed by', fixedText(fixed)] as [string, string]]),
      ...nodeWordPairs(fixed?.trustedNode),
      ...(fixed?.recoveries ?? []).map((recovery): [string, string] => ['break', recoveryText(recovery)]),
    ]),
  )
}

/** Reads a proof or a checkpoint, even if an editor has given it Windows line endings. */
async function textIn(file: string): Promise<string> {
  const { readText } = await import('../../../base/storage/text-file.ts')
  return (await readText(file, 'E_JOURNAL_PROOF', MAX_TEXT_BYTES)).replaceAll('\r\n', '\n')
}

function fixedText({ height, time, power, total }: Fixed): string {
  return `epoch ${height} of ${time}, with ${Math.round((100 * power) / total)} % of the votes`
}

/** A directory with a journal, or a file with a head: a checkpoint, or a proof, which has one. */
async function olderOf(place: string): Promise<Older> {
  const [{ filesIn, readHead }, { parseCheckpoint, parseProof }] = await Promise.all([
    import('../log-files.ts'),
    import('../../../../consensus/tlog/index.ts'),
  ])
  const isDirectory = (await stat(place)).isDirectory()
  const read = isDirectory ? filesIn(place) : undefined
  const text = isDirectory ? '' : await textIn(place)
  const head = read === undefined ? (parseCheckpoint(text) ?? parseProof(text)?.checkpoint) : await readHead(read)
  if (head !== undefined) return read === undefined ? { head } : { head, read }
  throw new CodedError('E_JOURNAL_PROOF', `${place}: it contains no journal head`, {
    hint: suggest`name a checkpoint, a proof, or a directory that ${elsewhere('journal export')} wrote`,
  })
}

function verifiedText({ origin, peerId, size, first, from, to, since }: VerifiedLog): string {
  return list([
    ['journal', origin],
    ['node', peerId],
    ['entries', `${size}, all as the node signed them`],
    ...(first === 0 ? [] : [['kept', `from ${first} on; of older ones there are the hashes`] as [string, string]]),
    ['from', from ?? '-'],
    ['to', to ?? '-'],
    ...(since === null ? [] : [['since', `it goes on from the older head of ${since} entries`] as [string, string]]),
  ])
}
