import type { Command } from 'commander'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { examples, type Register } from '../../../../base/cli/program.ts'
import { routeVerb } from '../../../../base/cli/route-verb.ts'
import { counted, list, printable, shortened, table } from '../../../../base/cli/text.ts'
import { registerNew, registerTest } from './cli-local.ts'
import * as parts from './cli-parts.ts'
import * as route from '../routes.ts'

const FOLLOW_MS = 500

export const register: Register = (program, io) => {
  const agent = program.command('agent').description('run programs with a mailbox and durable state')
  examples(
    agent,
    'kairos agent new counter.ts',
    'kairos agent start counter counter.ts',
    'kairos agent ask counter add 2',
  )
  registerStart(agent, io)
  registerMessages(agent, io)
  routeVerb(agent, io, route.listAgents, {
    name: 'ls',
    description: 'list the agents with their nodes and states',
    examples: ['kairos agent ls', 'kairos agent ls --collective jury'],
    text({ agents }) {
      if (agents.length === 0) return `no agents; ${kairos('collective ls')} lists the collectives`
      const counts = (one: route.AgentRow): string[] => [one.steps, one.waiting, one.failed].map(String)
      const rows = agents.map((one) => [one.name, one.node, one.state, ...counts(one), one.reason ?? ''])
      return table(['NAME', 'NODE', 'STATE', 'STEPS', 'WAITING', 'FAILED', 'REASON'], rows)
    },
  })
  routeVerb(agent, io, route.showAgent, {
    name: 'show',
    description: 'show the settings, state and timers of an agent',
    examples: ['kairos agent show counter'],
    isTable: true,
    text: ({ agent, state, timers }, width) =>
      list([
        ['node', printable(`${agent.node}, ${agent.state}${agent.reason === null ? '' : `: ${agent.reason}`}`)],
        ['script', agent.code],
        ...Object.entries(agent.settings).map(([key, value]): [string, string] => [key, parts.shown(value)]),
        ['state', shortened(parts.shown(state), width)],
        ...timers.map(({ name, at }): [string, string] => ['timer', printable(`${name} at ${at}`)]),
      ]),
  })
  routeVerb(agent, io, route.listFailed, {
    description: 'list the failed messages and effects of an agent',
    examples: ['kairos agent failed counter'],
    text({ failed }) {
      const rows = failed.map((one) => [one.id, one.time, one.method, parts.shown(one.arg).slice(0, 40), one.reason])
      return rows.length === 0 ? 'nothing was set aside' : table(['ID', 'TIME', 'METHOD', 'ARGUMENT', 'REASON'], rows)
    },
  })
  registerLogs(agent, io)
  registerChanges(agent, io)
  routeVerb(agent, io, route.stopAgent, {
    name: 'rm',
    description: 'remove an agent, and delete its state, timers and messages',
    examples: ['kairos agent rm counter'],
    warning: ({ name }) => printable(`The state, timers and messages of ${name} will be deleted.`),
    text: ({ name, unhandled }) =>
      `removed ${name} and deleted its state${unhandled === 0 ? '' : ` and ${counted(unhandled, 'waiting message')}`}`,
  })
  registerTest(agent, io)
  registerNew(agent, io)
}

function registerStart(parent: Command, io: Io): void {
  const start = parts
    .settingFlags(parent.command('start').description('start an agent from a JavaScript or TypeScript file'))
    .argument('<name>', 'lower-case letters, digits, hyphens and underscores')
    .argument('<file>', 'a script that exports an object of methods')
    .action(async (name: string, file: string, flags: parts.SettingFlags) => {
      const params = { name, script: await parts.pack(file), ...(await parts.settingsFrom(io, flags)) }
      const started = await createClient(io).ask(route.startAgent, params)
      await io.document(started, () => printable(`started ${name} on ${started.node}`))
    })
  examples(start, 'kairos agent start watch watch.ts --on peer.banned --allow notify:ops')
  const update = parts
    .withoutFlag(parts.settingFlags(parent.command('update')))
    .description('replace the script or the given settings of an agent; it keeps its state')
    .argument('<name>', 'the agent')
    .argument('[file]', 'the new script')
    .action(async (name: string, file: string | undefined, flags: parts.SettingFlags) => {
      const updated = await createClient(io).ask(route.updateAgent, await parts.changesFrom(io, name, file, flags))
      await io.document(updated, () => printable(`updated ${name} on ${updated.node}`))
    })
  examples(update, 'kairos agent update watch watch.ts', 'kairos agent update watch --every 1m --without cron')
}

function registerMessages(parent: Command, io: Io): void {
  const verb = (name: string, description: string): Command => parts.messageVerb(parent, name, 'the agent', description)
  type Given = [name: string, method: string, json: string | undefined, flags: { id?: string }]
  const ask = verb('ask', 'call a method and print its reply').action(
    async (...[name, method, json, { id }]: Given) => {
      const params = { name, ...(await parts.messageFrom(io, method, json, id)), ...parts.waitOf(io) }
      const answer = await createClient(io).ask(route.askAgent, params)
      await io.document(answer, () => parts.shown(answer.reply))
    },
  )
  examples(ask, 'kairos agent ask counter total', `kairos agent ask greeter greet '"Ada"'`)
  const send = verb('send', 'store a message in the mailbox').action(async (...[name, method, json, { id }]: Given) => {
    const sent = await createClient(io).ask(route.sendToAgent, {
      name,
      ...(await parts.messageFrom(io, method, json, id)),
    })
    await io.document(sent, () => (sent.isRepeated ? `${name} already has this message` : `sent to ${name}`))
    if (sent.suspension !== undefined) io.note(`the message waits: ${name} is ${sent.suspension}`)
  })
  examples(send, 'kairos agent send counter add 2 --id order-17')
}

function registerLogs(parent: Command, io: Io): void {
  const logs = parent
    .command('logs')
    .description('print the last lines that an agent has logged on its current node')
    .argument('<name>', 'the agent')
    .option('-f, --follow', 'keep printing new lines')
    .action(async (name: string, { follow }: { follow?: true }) => {
      const client = createClient(io)
      for (let after = 0; ;) {
        for (const line of (await client.ask(route.readAgentLogs, { name, after })).lines) {
          await io.row(line, () => printable(`${line.time} ${line.text}`))
          after = line.cursor
        }
        if (!follow) return
        await sleep(FOLLOW_MS, io.signal)
      }
    })
  examples(logs, 'kairos agent logs watch --follow')
}

function registerChanges(parent: Command, io: Io): void {
  routeVerb(parent, io, route.retryFailed, {
    description: 'retry the failed messages and effects of an agent, or drop them',
    arguments: ['name', 'id'],
    examples: ['kairos agent retry counter', 'kairos agent retry counter 1f --drop'],
    text: ({ count, isDropped }) => `${isDropped ? 'dropped' : 'queued'} ${counted(count, 'message')}`,
  })
  routeVerb(parent, io, route.moveAgent, {
    description: 'move an agent to a member of the cell, by default the one with the fewest agents',
    arguments: ['name', 'node'],
    examples: ['kairos agent move counter beta'],
    text: ({ name, node }) => printable(`${name} runs on ${node}`),
  })
  routeVerb(parent, io, route.pauseAgent, {
    description: 'pause an agent; it keeps its state, and messages wait in its mailbox',
    examples: ['kairos agent pause counter'],
    text: ({ name }) => `paused ${name}`,
  })
  routeVerb(parent, io, route.resumeAgent, {
    examples: ['kairos agent resume counter'],
    text: ({ name }) => `resumed ${name}`,
  })
}
