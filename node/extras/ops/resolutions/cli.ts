import { InvalidArgumentError, type Command } from 'commander'
import { CID } from 'multiformats/cid'
import { existsSync, statSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { RESOLUTION_NAME } from '../../../../consensus/chain/resolutions.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { readSource } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { STDOUT } from '../../../base/cli/output.ts'
import { countArgument, examples, type Register } from '../../../base/cli/program.ts'
import { shellWord } from '../../../base/cli/text.ts'
import { BYTES_TYPE } from '../../../base/http/route.ts'
import { addContent, addPin, contentMeant } from '../../../files/pins/index.ts'
import {
  exportEpoch,
  listMotions,
  resolutionsInExport,
  sendMotion,
  showValidators,
  whenFlags,
  type When,
} from '../../../mesh/chain/index.ts'
import { foundResolution, peerIdNamed } from '../../../mesh/membership/index.ts'

/** A motion that has just passed holds two epochs later. `prove` waits this long for them. */
const HOLDS_WITHIN_MS = 30_000
const POLL_MS = 200

export const register: Register = (validators, io) => {
  const move = validators.commands.find((command) => command.name() === 'move')!
  registerResolution(move, io)
  registerRepeal(move, io)
  registerFound(move, io)
  registerProve(validators, io)
}

function registerResolution(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('resolution')
      .argument('<document>', 'a file, or the CID of content such as a release')
      .description('pin a document, and propose that the operators adopt it under a name')
      .requiredOption(
        '--name <name>',
        'the name of the resolution, which replaces an earlier one of this name',
        nameArgument,
      ),
  ).action(async (given: string, { name, ...when }: When & { name: string }) => {
    const document = CID.parse(await pinDocument(io, given, `resolution ${name}`))
    await sendMotion(io, { type: 'resolution', name, document: document.toV1().toString() }, when)
  })
  examples(command, 'kairos validator move resolution hello.txt --name terms')
}

function registerRepeal(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('repeal')
      .argument('<name>', `the name of the resolution, as ${kairos('validators')} shows it`, nameArgument)
      .description('propose that a resolution no longer holds'),
  ).action((name: string, when: When) => sendMotion(io, { type: 'resolution', name, document: null }, when))
  examples(command, 'kairos validator move repeal terms')
}

function registerFound(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('found')
      .argument('<peer>', `the peer id or the name of a node that ${kairos('validators')} lists`)
      .description('propose that a node gets the right to invite new operators'),
  ).action(async (peer: string, when: When) => {
    const { operators } = await createClient(io).ask(showValidators, {})
    const listed = operators.flatMap(({ cell, members }) => members.map((member) => ({ ...member, cell })))
    const meant = peerIdNamed(listed, peer)
    const member = listed.find(({ peerId }) => peerId === meant)
    if (member === undefined)
      throw new CodedError('E_MEMBER_UNKNOWN', `the chain lists no node ${peer}`, {
        hint: `name a voter of a cell; ${kairos('validators')} lists them`,
      })
    await sendMotion(io, { type: 'resolution', ...foundResolution(member.cell, member.peerId) }, when)
  })
  examples(command, 'kairos validator move found two')
}

function registerProve(validators: Command, io: Io): void {
  const command = validators
    .command('prove')
    .argument('<name>', 'the name of a resolution', nameArgument)
    .description(`export a proof that a resolution holds, which ${kairos('epoch verify')} checks offline`)
    .option('--at <height>', 'prove what held in this earlier epoch', countArgument(1))
    .option('--from <height>', 'start the proof at this epoch, for a verifier who has its checkpoint', countArgument(1))
    .option('-o, --output <file>', 'the output file; stdout by default, unless that is a terminal')
    .action(async (name: string, { at, from, output = STDOUT }: { at?: number; from?: number; output?: string }) => {
      const client = createClient(io)
      if (at === undefined) await io.waitFor('the resolution to take effect', untilInEffect(client, name, io.signal))
      const file = await buffer(client.bytes(exportEpoch, { height: at ?? 'latest', from }))
      const resolution = provedIn(file, name, at)
      const { saveProof } = await import('../../../mesh/chain/index.ts')
      const text = `saved to ${output}: ${name} is ${resolution.document}`
      await saveProof(io, { file, output, verb: ['epoch', 'verify'] }, { ...resolution, output }, text)
    })
  examples(command, 'kairos validator prove terms -o terms.proof')
}

function nameArgument(text: string): string {
  if (RESOLUTION_NAME.test(text)) return text
  throw new InvalidArgumentError('Use at most 64 of a-z, 0-9, ".", "_" and "-", and begin with a letter or a digit.')
}

/** @returns the CID of the pinned file, or of the pinned content that the text names */
async function pinDocument(io: Io, given: string, pinName: string): Promise<string> {
  const client = createClient(io)
  if (given !== '-' && !existsSync(given)) {
    const path = await contentMeant(client, given).catch((error: unknown) => {
      throw codeOf(error) === 'E_CID_INVALID' ? noDocument(`${given} is neither a file nor a CID`) : error
    })
    const { cid } = await client.ask(addPin, { path })
    await client.ask(addPin, { path: cid, share: ['mesh'] }).catch((error: unknown) => {
      if (codeOf(error) !== 'E_INVALID_INPUT') throw error
      io.note(`This cell has not built ${cid}, so the other operators must get it from the cell that has.`)
    })
    return cid
  }
  if (given !== '-' && statSync(given).isDirectory())
    throw noDocument(`${given} is a directory`, `run ${kairos(`add -r ${shellWord(given)}`)}, and give the CID`)
  let cid = ''
  const body = { type: BYTES_TYPE, chunks: readSource(io, given) }
  for await (const row of client.upload(addContent, { pin: true, pinName, makesName: false, share: ['mesh'] }, body))
    if ('cid' in row) cid = row.cid
  return cid
}

function noDocument(message: string, hint = 'give the file with the text that the operators vote on'): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint })
}

/** Waits for a motion of this name that has just passed, so that the proof does not show the resolution before it. */
async function untilInEffect(client: Client, name: string, signal: AbortSignal): Promise<void> {
  const { height } = await client.ask(showValidators, {})
  for (let waited = 0; waited < HOLDS_WITHIN_MS; waited += POLL_MS) {
    const { motions } = await client.ask(listMotions, {})
    const due = motions.filter(({ holdsFrom }) => holdsFrom !== null && holdsFrom <= height + 2)
    if (!due.some(({ change }) => change.type === 'resolution' && change.name === name)) return
    await sleep(POLL_MS, undefined, { signal })
  }
  throw new CodedError(
    'E_NO_QUORUM',
    `the resolution ${name} has passed, but the chain makes no epoch that proves it`,
    {
      hint: `${kairos('chain status')} says why`,
    },
  )
}

function provedIn(file: Uint8Array, name: string, at: number | undefined) {
  const resolutions = resolutionsInExport(file)
  if (resolutions === undefined)
    throw new CodedError('E_RESOLUTION_UNPROVED', 'this node does not have the state before that epoch', {
      hint: 'run the command on a full node or a witness',
    })
  const found = resolutions.find((each) => each.name === name)
  if (found !== undefined) return found
  const when = at === undefined ? 'holds' : `held in epoch ${at}`
  throw new CodedError('E_RESOLUTION_UNKNOWN', `no resolution named ${name} ${when}`, {
    hint: `${kairos('validators')} lists the resolutions, and ${kairos('validator motions')} those that are still voted on`,
  })
}
