import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Command } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import { advise, type Io } from '../../base/cli/io.ts'
import { writeNew } from '../../base/cli/output.ts'
import { durationArgument, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb, routeFlags } from '../../base/cli/route-verb.ts'
import { counted, printable, someOf } from '../../base/cli/text.ts'
import { timeArgument } from '../../base/cli/time-argument.ts'
import { spelled } from '../../base/cli/typed-words.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { syncDirectory } from '../../base/storage/files.ts'
import { showMemory, takeSnapshot } from '../journal/index.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { registerForget, registerList } from './cli-memories.ts'
import { keepMemory, listMemory, readMemory, recoverMemory, sealMemory } from './routes.ts'
import { formatContent, formatKept, formatState } from './text.ts'

const KEY_FILE = ['--key-file <file>', 'the file that holds the recovery key, or - for standard input'] as const

const ALL_VALUES = 'also show the epoch, the place in the journal, and the T_sync of each node'

const parseMoment = (text: string): number | string =>
  /^(?:\/ipfs\/|ipfs:\/\/)?([a-z][a-z\d]{20,})$/i.exec(text)?.[1] ?? timeArgument(text)

export const register: Register = (program, io) => {
  const command = program
    .command('memory')
    .argument(
      '[time]',
      'a time such as 2026-03-01T12:00Z, how long ago (90m, 7d), or the CID of some memory; now by default',
      parseMoment,
    )
    .description('show a node’s coherence, the mesh’s coherence and the epoch, now or at a past time')
    .option('--peer <peer>', 'another node (name or peer id), also one that is gone')
    .action(async (given: number | string | undefined, { peer }: { peer?: string }) => {
      const moment = given ?? timeArgument('now')
      if (typeof moment === 'string' && peer !== undefined)
        throw new CodedError('E_USAGE', '--peer does not apply to a CID, which already determines its nodes', {
          hint: 'leave out --peer',
        })
      if (typeof moment === 'string') return read(io, moment, {})
      const document = await createClient(io).ask(showMemory, { time: moment, peer })
      await io.document(document, () => formatState(document, io.isLong === true))
    })
  longFlag(command, io, ALL_VALUES)
  examples(command, 'kairos memory', 'kairos memory 2h', 'kairos memory 2026-03-01T12:00Z --json')
  const snapshot = command
    .command('snapshot')
    .description('record the present state in the journal, pin it, and print its CID')
    .option('--note <text>', 'a text of up to 300 characters to keep with it')
    .option('--share-note', 'also put the note into the snapshot’s block, which any member can fetch')
    .action(async ({ note, shareNote }: { note?: string; shareNote?: true }) => {
      const document = await createClient(io).ask(takeSnapshot, { note, shareNote })
      await io.document(document, () => (io.flags.quiet && document.cid) || formatState(document, io.isLong === true))
    })
  longFlag(snapshot, io, ALL_VALUES)
  examples(snapshot, 'kairos memory snapshot --note "before the new meter"')
  const show = command
    .command('show')
    .argument('<cid>', 'a snapshot, a stretch or a root', (text) => String(parseMoment(text)))
    .description('read memory by its CID, optionally with a recovery key or at a given time')
    .option('--at <time>', 'show the phases of this time instead of the last', timeArgument)
    .option(...KEY_FILE)
    .action((cid: string, flags: ReadFlags) => read(io, cid, flags))
  longFlag(show, io, ALL_VALUES)
  examples(show, 'kairos memory show bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e --at 30d')
  registerList(command, io)
  registerForget(command, io)
  routeVerb(command, io, sealMemory, {
    description: 'pin the newest entries of the journals now',
    examples: ['kairos memory seal'],
    text: formatKept,
  })
  registerKeep(command, io)
  registerRecover(command, io)
}

interface ReadFlags {
  at?: number
  keyFile?: string
}

async function read(io: Io, cid: string, { at, keyFile }: ReadFlags): Promise<void> {
  const document = await createClient(io).ask(readMemory, { cid, at, key: keyFile && (await loadKey(io, keyFile)) })
  await io.document(document, () => formatContent(document, io.isLong === true))
}

function registerKeep(memory: Command, io: Io): void {
  const command = memory
    .command('keep')
    .description('have the full nodes pin their journals every day, which is called sealing')
  const parse = (text: string): number => (text === 'forever' ? 0 : durationArgument(text))
  const flags = {
    keepSeconds: { name: 'for', help: 'how long to keep the memory, or `forever`; by default journal.keep_s', parse },
    spaceBytes: { help: 'delete the oldest memory beyond this size; by default a tenth of the quota' },
    with: { value: 'cells', help: 'have exactly these other operators keep a copy' },
    revokeOthers: {
      name: 'revoke-other-keys',
      help: 'let only the key of --key-file open the memory that is sealed from now on',
    },
  }
  const paramsOf = routeFlags(
    command,
    { ...keepMemory, params: keepMemory.params.omit({ recipient: true }) },
    { flags },
  )
  spelled(command, { recipient: '--key-file' })
    .option(
      KEY_FILE[0],
      'the file of a recovery key, which is created if it does not exist; earlier keys go on working',
    )
    .action(async (typed: { keyFile?: string }) => {
      const [{ keyFile }, given] = [typed, paramsOf([typed])]
      const client = createClient(io)
      const before = keyFile === undefined ? undefined : await client.ask(listMemory)
      const recipient = keyFile && (await provideKey(io, keyFile))
      const document = await client.ask(keepMemory, { ...given, recipient })
      await io.document(document, () => formatKept(document))
      if (given.revokeOthers)
        io.note('Earlier recovery keys are revoked. Whoever has read memory with one may still read on.')
      else if (before?.hasRecoveryKey && document.recoveryKeys > before.recoveryKeys)
        io.note('This is a further key, and each earlier recovery key goes on working.')
    })
  examples(command, 'kairos memory keep', 'kairos memory keep --for 365d --with beta --key-file memory.key')
}

function registerRecover(memory: Command, io: Io): void {
  const command = memory
    .command('recover')
    .description('fetch, verify and pin the memory that hosts keep for a recovery key; exit code 5 if some is lost')
    .requiredOption(...KEY_FILE)
    .action(async ({ keyFile }: { keyFile: string }) => {
      const document = await createClient(io).ask(recoverMemory, { key: await loadKey(io, keyFile) })
      const { stretches, snapshots, nodes, problems, silent, reason } = document
      const lines = [
        `Verified ${reason === null ? 'and pinned ' : ''}${counted(stretches, 'part')} of the journals of ${someOf(nodes) || 'no node'}.`,
        ...(snapshots > 0 ? [`Verified and pinned ${counted(snapshots, 'snapshot')}.`] : []),
        ...problems,
      ]
      if (reason !== null)
        lines.push(`They are on this node, but not pinned: ${reason}. Repeat the command when that has changed.`)
      if (silent.length > 0) lines.push(`These cells did not answer, and may keep more: ${someOf(silent)}.`)
      if (problems.length > 0) io.exitCode = EXIT.unhealthy
      await io.document(document, () => lines.map((line) => printable(line)).join('\n'))
      advise(io, `${kairos('memory TIME --peer NODE')} reads it`)
      if (reason === null)
        advise(
          io,
          `A new cell has no copy at a host until you run ${kairos('memory keep --with CELL --key-file FILE')}. Do so with each of your recovery keys.`,
        )
    })
  examples(command, 'kairos memory recover --key-file memory.key')
}

async function loadKey(io: Io, file: string): Promise<string> {
  const { readKey } = await import('../../base/age/read-key.ts')
  return readKey(io, file).catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'E_FOLDER_KEY') throw error
    throw new CodedError('E_MEMORY_KEY', error.message, {
      hint: `name the file that ${kairos('memory keep --key-file')} wrote`,
    })
  })
}

/** The key is on the disk before the cell encrypts anything to it. @returns its public half */
async function provideKey(io: Io, file: string): Promise<string> {
  const { formatIdentity, identityOf, parseIdentities } = await import('../../base/age/age-keys.ts')
  if (file !== '-' && !existsSync(file) && !/AGE-SECRET-KEY-1/i.test(file)) {
    await (await loadRescue()).checkKeyPlace?.(createClient(io), file)
    await writeNew(file, [Buffer.from(`${formatIdentity(identityOf())}\n`)], 0o600, true)
    await syncDirectory(dirname(resolve(file)))
    advise(
      io,
      printable(`A new recovery key is in ${file}. Keep it away from this machine, because Kairos has no copy.`),
    )
  }
  return Buffer.from(parseIdentities(await loadKey(io, file))[0]!.recipient).toString('hex')
}
