import { Option, type Command } from 'commander'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { countArgument, examples, type Register } from '../../../../base/cli/program.ts'
import { readText } from '../../../../base/cli/read-text.ts'
import { routeVerb } from '../../../../base/cli/route-verb.ts'
import { counted, printable, table } from '../../../../base/cli/text.ts'
import { EXIT } from '../../../../base/host/error-kinds.ts'
import * as parts from './cli-parts.ts'
import { MAX_MEMBERS } from '../limits.ts'
import * as route from '../routes.ts'

const MAX_ITEMS_BYTES = 1_000_000

const suspensionText = ({ name, suspension }: route.CollectiveRow): string =>
  suspension === undefined ? '' : `\n${name} is ${suspension}; ${kairos(`collective update ${name} FILE`)} resumes it`
const scalingText = ({ name, scaling }: route.CollectiveRow): string =>
  scaling === undefined
    ? ''
    : `\n${name} scales from ${scaling.min} to ${scaling.max}; active members: ${scaling.active}, waiting messages: ${scaling.waiting}`
const sizeText = (row: route.CollectiveRow): string =>
  `${row.name} has ${counted(row.members, 'member')}${scalingText(row)}${suspensionText(row)}`

export const register: Register = (program, io) => {
  const group = program.command('collective').description('ask many agents, and combine their answers')
  examples(
    group,
    'kairos collective start jury judge.ts --count 256',
    'kairos collective ask jury rate 7 --vote majority',
  )
  registerStart(group, io)
  registerAsk(group, io)
  routeVerb(group, io, route.listCollectives, {
    name: 'ls',
    description: 'list the collectives; `agent ls --collective NAME` lists the members of one',
    examples: ['kairos collective ls'],
    text({ collectives }) {
      const rows = collectives.map((one) => [
        one.name,
        `${one.members}`,
        `${one.count}`,
        one.settings.methods.join(', '),
      ])
      if (rows.length === 0) return 'no collectives'
      return (
        table(['NAME', 'MEMBERS', 'WANTED', 'METHODS'], rows) +
        collectives.map((one) => scalingText(one) + suspensionText(one)).join('')
      )
    },
  })
  routeVerb(group, io, route.scaleCollective, {
    examples: ['kairos collective scale jury 64'],
    text: sizeText,
  })
  registerScaling(group, io)
  routeVerb(group, io, route.stopCollective, {
    name: 'rm',
    description: 'remove all members, and delete their state',
    examples: ['kairos collective rm jury'],
    warning: ({ name }) => printable(`The state of all members of ${name} will be deleted.`),
    text: ({ name, members }) => `removed ${name} and deleted the state of ${counted(members, 'member')}`,
  })
}

function registerScaling(group: Command, io: Io): void {
  routeVerb(group, io, route.autoscaleCollective, {
    description: 'adjust the number of members to the number of waiting messages; no member loses its state',
    examples: ['kairos collective autoscale jury --min 2 --max 32', 'kairos collective autoscale jury --off'],
    text: sizeText,
  })
  const send = parts
    .messageVerb(
      group,
      'send',
      'the collective',
      'queue a message for one member of a collective that scales by itself',
    )
    .action(async (name: string, method: string, json: string | undefined, { id }: { id?: string }) => {
      const message = await parts.messageFrom(io, method, json, id)
      const sent = await createClient(io).ask(route.sendToCollective, { name, ...message })
      await io.document(sent, () => (sent.isRepeated ? `${name} already has this message` : `sent to ${name}`))
    })
  examples(send, `kairos collective send jury rate '"text"'`)
}

function registerStart(parent: Command, io: Io): void {
  const start = parts
    .settingFlags(parent.command('start').description('start a group of agents with the same script'))
    .argument('<name>', 'the members are called NAME.0, NAME.1 and so on')
    .argument('<file>', 'a script that exports an object of methods')
    .option('--count <n>', 'the number of members', countArgument(0, MAX_MEMBERS), 3)
    .action(async (name: string, file: string, { count, ...flags }: parts.SettingFlags & { count: number }) => {
      const params = { name, count, script: await parts.pack(file), ...(await parts.settingsFrom(io, flags)) }
      const started = await createClient(io).ask(route.startCollective, params)
      await io.document(started, () => sizeText(started))
    })
  examples(start, 'kairos collective start jury judge.ts --count 256')
  const update = parts
    .withoutFlag(parts.settingFlags(parent.command('update')))
    .description('replace the script or the given settings of all members')
    .argument('<name>', 'the collective')
    .argument('[file]', 'the new script')
    .action(async (name: string, file: string | undefined, flags: parts.SettingFlags) => {
      const updated = await createClient(io).ask(route.updateCollective, await parts.changesFrom(io, name, file, flags))
      await io.document(updated, () => `updated ${counted(updated.members, 'member')} of ${name}`)
    })
  examples(update, 'kairos collective update jury judge.ts')
}

/** A JSON array, or one JSON value on each line. */
async function itemsOf(io: Io, file: string): Promise<unknown[]> {
  const text = await readText(io, file, MAX_ITEMS_BYTES)
  try {
    const whole = parts.parseExactly(file, text)
    return Array.isArray(whole) ? whole : [whole]
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return text
      .split('\n')
      .flatMap((line, at) => (line.trim() === '' ? [] : [parts.parseJson(`${file}:${at + 1}`, line)]))
  }
}

function verdictText({ vote, isDecided, answer, asked, votes, tally, answers, missing }: route.Verdict): string {
  const who = ({ member, item }: { member: string; item?: number }): string =>
    item === undefined ? member : `item ${item + 1} (${member})`
  const reasons = [...Map.groupBy(missing, ({ message }) => message)]
  const absent = reasons.slice(0, 10).map(([message, some]) => {
    const names = some.slice(0, 8).map(who).join(', ') + (some.length > 8 ? ` and ${some.length - 8} more` : '')
    return printable(`missing: ${names}: ${message}`)
  })
  const others = reasons.slice(absent.length).flatMap(([, some]) => some)
  if (others.length > 0) absent.push(`missing: ${others.length} more for other reasons, which --json lists`)
  if (vote === 'all') return [...answers.map((one) => `${who(one)}: ${parts.shown(one.answer)}`), ...absent].join('\n')
  const counts = tally.map((one) => `${String(one.votes).padStart(6)}  ${parts.shown(one.answer)}`)
  const needs =
    vote === 'first' ? 'nobody answered' : `no ${vote}: it needs ${Math.floor(asked / 2) + 1} of ${asked} votes`
  const result = isDecided ? [parts.shown(answer), `votes: ${votes} of ${asked}`] : [needs, ...counts]
  return [...result, ...absent].join('\n')
}

function registerAsk(parent: Command, io: Io): void {
  type Flags = { vote: route.Verdict['vote']; each?: string; id?: string; pin?: true }
  const ask = parts
    .messageVerb(parent, 'ask', 'the collective', 'ask all members, and gather their answers until --timeout (30s)')
    .addOption(new Option('--vote <reducer>', 'how to combine the answers').choices(route.VOTES).default('all'))
    .option('--each <file>', 'distribute the items of a JSON array, or JSON lines, among the members; - is stdin')
    .option('--pin', 'keep the question, the answers and the result under a CID')
    .action(async (name: string, method: string, json: string | undefined, { vote, each, id, pin }: Flags) => {
      const items = each === undefined ? {} : { each: await itemsOf(io, each) }
      const params = {
        name,
        vote,
        ...(pin && { pin }),
        ...items,
        ...(await parts.messageFrom(io, method, json, id)),
        ...parts.waitOf(io),
      }
      const verdict = await createClient(io).ask(route.askCollective, params)
      if (!verdict.isDecided) io.exitCode = EXIT.unhealthy
      await io.document(verdict, () => verdictText(verdict) + (pin ? `\npinned as ${verdict.cid}` : ''))
    })
  examples(
    ask,
    `kairos collective ask jury rate '"text"' --vote majority`,
    'kairos collective ask jury rate --each texts.json',
  )
}
