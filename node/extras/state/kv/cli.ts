import type { Command } from 'commander'
import { MAX_VALUE_BYTES } from '../../../../consensus/kv/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { countArgument, durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { readBytes } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { counted, humanSize, list, printable, printableLines } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { registerLeases } from './cli-lease.ts'
import { bytesIn, lineOf, registerReading, type Shown } from './cli-read.ts'
import { registerTransfer } from './cli-transfer.ts'
import {
  advanceKeys,
  compactKeys,
  defragmentKeys,
  deleteKeys,
  getKey,
  putKey,
  runTransaction,
  showKeyStatus,
} from './routes.ts'

const MAX_TXN_BYTES = 10_485_760

interface Conditions {
  was?: string
  ifRevision?: number
}

export const register: Register = (program, io) => {
  const kv = program.command('kv').description('keep keys and values that the cell agrees on')
  examples(kv, 'kairos kv set app/mode fast', 'kairos kv get app/mode', 'kairos kv watch app/')
  registerPut(kv, io)
  registerGet(kv, io)
  registerReading(kv, io)
  registerRm(kv, io)
  registerTxn(kv, io)
  registerLeases(kv, io)
  registerTransfer(kv, io)
  routeVerb(kv, io, compactKeys, {
    examples: ['kairos kv compact 1200'],
    text: ({ compactRevision }) => `the history before revision ${compactRevision} is discarded`,
  })
  routeVerb(kv, io, defragmentKeys, {
    examples: ['kairos kv defrag'],
    text: ({ bytesBefore, bytes }) =>
      `the cell’s files took ${humanSize(bytesBefore)}, and now take ${humanSize(bytes)}`,
  })
  routeVerb(kv, io, advanceKeys, {
    description:
      'raise the store’s revision above one that clients have seen in another store, and discard the history',
    examples: ['kairos kv advance 48000000'],
    text: ({ revision }) => `the store is at revision ${revision}`,
  })
  routeVerb(kv, io, showKeyStatus, {
    description: 'show the revision and the size of the store',
    examples: ['kairos kv status'],
    text: (status) =>
      list([
        ['revision', `${status.revision}`],
        ['keys', `${status.keys} (${humanSize(status.bytes)})${status.isFull ? ', the store is full' : ''}`],
        ['history', `from revision ${Math.max(1, status.compactRevision)} (${humanSize(status.historyBytes)})`],
        ['leases', `${status.leases}`],
      ]),
  })
}

const base64 = (text: string): string => Buffer.from(text).toString('base64')

function withConditions(command: Command): Command {
  return command
    .option('--was <value>', 'only if the key has this value; `none` if it must not exist')
    .option('--if-revision <n>', 'only if the key was last changed at this revision', countArgument(0))
}

function registerPut(kv: Command, io: Io): void {
  type Flags = Conditions & { for?: number; lease?: string; file?: string }
  const command = withConditions(kv.command('set <key> [value]'))
    .description('set a key; without a value, read the value from stdin')
    .option('--file <path>', 'read the value from a file')
    .option('--for <duration>', 'delete the key after this long (30s, 1h)', durationArgument)
    .option('--lease <id>', 'delete the key when this lease ends')
    .action(async (key: string, given: string | undefined, { was, ifRevision, for: ttl, lease, file }: Flags) => {
      if (given !== undefined && file !== undefined) throw new CodedError('E_USAGE', 'give either a value or --file')
      const value = given === undefined ? await readWhole(io, file, MAX_VALUE_BYTES) : Buffer.from(given)
      const document = await createClient(io).ask(putKey, {
        encoding: 'base64',
        key: base64(key),
        value: value.toString('base64'),
        was: was === 'none' ? null : was && base64(was),
        ttl: ttl === undefined ? undefined : Math.ceil(ttl),
        ifRevision,
        lease,
      })
      await io.document(document, () => `${io.flags.quiet ? '' : 'revision '}${document.revision}`)
    })
  spelled(command, { ttl: '--for' })
  examples(command, 'kairos kv set app/mode fast --was none --for 1h', 'kairos kv set app/logo --file logo.png')
}

function registerGet(kv: Command, io: Io): void {
  const command = staleFlag(kv.command('get <key>'), io)
    .description('print the value of a key')
    .option('--revision <n>', 'read the key as it was at this revision', countArgument(1))
    .option('--cell <name>', 'read a key under shared/ of another cell, with a proof')
    .option('--raw', 'write exactly the bytes of the value, without a line break')
    .action(async (key: string, { revision, cell, raw }: { revision?: number; cell?: string; raw?: true }) => {
      const entry = await createClient(io).ask(getKey, { key, revision, cell })
      if (io.flags.json) return io.document(entry, () => '')
      const value = bytesIn(entry, 'value')
      if (raw || (entry.encoding !== undefined && !io.stdout.isTTY)) return io.write(value)
      const text = value.toString()
      const shown = io.stdout.isTTY ? printableLines(text) : text
      await io.write(shown.endsWith('\n') ? shown : `${shown}\n`)
    })
  examples(command, 'kairos kv get app/mode', 'kairos kv get shared/price --cell alpha')
}

function registerRm(kv: Command, io: Io): void {
  const command = withConditions(kv.command('rm <key>'))
    .description('delete a key, or all keys with a prefix')
    .option('--prefix', 'delete all keys that begin with <key>')
    .action(async (key: string, { prefix, was, ifRevision }: Conditions & { prefix?: true }) => {
      if (prefix && key === '')
        throw new CodedError('E_USAGE', 'an empty prefix would delete every key', {
          hint: `name a prefix; ${kairos('kv txn')} can delete everything`,
        })
      const selection = prefix ? { prefix: key } : { key }
      const document = await createClient(io).ask(deleteKeys, {
        ...selection,
        was: was === 'none' ? null : was,
        ifRevision,
      })
      const { deleted, revision } = document
      await io.document(document, () => {
        if (io.flags.quiet) return `${deleted}`
        return deleted === 0 ? 'no key was deleted' : `deleted ${counted(deleted, 'key')}, revision ${revision}`
      })
    })
  examples(command, 'kairos kv rm app/mode', 'kairos kv rm app/ --prefix')
}

function registerTxn(kv: Command, io: Io): void {
  const command = kv
    .command('txn [file]')
    .description('run a transaction from a JSON file or stdin; the exit code is 4 if a comparison fails')
    .action(async (file: string | undefined) => {
      const document = await createClient(io).ask(runTransaction, parseObject(await readWhole(io, file, MAX_TXN_BYTES)))
      if (!document.succeeded) io.exitCode = EXIT.refused
      await io.document(document, () => linesOf(document).join('\n'))
    })
  examples(command, 'kairos kv txn transfer.json')
}

// oxlint-disable-next-line no-explicit-any -- results nest, so their schema is open
function linesOf({ succeeded, revision, results }: Record<string, any>): string[] {
  const lines = (results as (typeof results)[]).flatMap((result): string[] => {
    if (result.txn) return linesOf(result.txn).map((line) => `  ${line}`)
    if (result.get) return result.get.entries.map((entry: Shown) => lineOf(entry))
    return [result.put ? 'put' : `deleted ${result.delete.deleted}`]
  })
  return [`${succeeded ? 'success' : 'failure'}, revision ${revision}`, ...lines]
}

function parseObject(bytes: Buffer): object {
  try {
    const parsed: unknown = JSON.parse(bytes.toString())
    if (parsed === null || typeof parsed !== 'object' || Array.isArray(parsed)) throw new Error('it is not an object')
    return parsed
  } catch (error) {
    throw new CodedError('E_INVALID_INPUT', `the transaction is not valid JSON: ${printable(messageOf(error))}`, {
      hint: 'write {"compare": [...], "success": [...], "failure": [...]}',
    })
  }
}

/** Reads a file, or stdin for none and for `-`. */
async function readWhole(io: Io, file: string | undefined, limit: number): Promise<Buffer> {
  if (file === undefined && io.stdin.isTTY)
    throw new CodedError('E_USAGE', 'there is nothing to read', { hint: 'give an argument or a file, or pipe it in' })
  const hint = `store large data with ${kairos('add')}, and put its CID`
  return readBytes(io, file ?? '-', limit, { code: 'E_KV_TOO_LARGE', hint })
}
