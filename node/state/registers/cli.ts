import type { Command } from 'commander'
import { MAX_VALUE_BYTES } from '../../../protocols/registers/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { readText } from '../../base/cli/read-text.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { printable, printableLines, shellWord } from '../../base/cli/text.ts'
import * as routes from './routes.ts'

const WAS = { was: { value: 'version' } }

export const register: Register = (program, io) => {
  const reg = program.command('reg').description('read and write registers, which span cells and accept writes offline')
  examples(reg, 'kairos reg set crew/plan north', 'kairos reg get crew/plan')
  routeVerb(reg, io, routes.setRegister, {
    name: 'set',
    arguments: ['key', 'value'],
    flags: WAS,
    description: 'write a value over all values that this node has seen; the value - reads stdin',
    examples: ['kairos reg set crew/plan north', 'kairos reg set crew/plan north --with crew/ship=tern'],
    meant: async (given) =>
      given.value === '-' ? { ...given, value: await readText(io, '-', MAX_VALUE_BYTES) } : given,
    text: lineOf,
  })
  registerGet(reg, io)
  routeVerb(reg, io, routes.listRegisters, {
    name: 'ls',
    arguments: ['prefix'],
    flags: { after: { value: 'key' } },
    description: 'list the registers of a space, or those under a prefix',
    examples: ['kairos reg ls crew', 'kairos reg ls crew --conflicts'],
    text: lineOf,
    cut: ({ key }, { limit }, count) => (count === limit ? `there may be more: --after ${shellWord(key)}` : undefined),
  })
  routeVerb(reg, io, routes.removeRegister, {
    name: 'rm',
    arguments: ['key'],
    flags: WAS,
    description: 'delete the values that this node has seen; a concurrent write stays visible',
    examples: ['kairos reg rm crew/plan'],
    text: lineOf,
  })
  routeVerb(reg, io, routes.observeRegister, {
    name: 'observe',
    arguments: ['key'],
    flags: { ...WAS, pick: { value: 'value' } },
    description: 'resolve concurrent values by a rule; entangled keys take theirs from the same write',
    examples: ['kairos reg observe crew/plan --rule latest', 'kairos reg observe crew/plan --pick north'],
    text: lineOf,
  })
  registerEntangle(reg, io)
  registerWatch(reg, io)
}

function registerGet(parent: Command, io: Io): void {
  const command = parent
    .command('get')
    .description('print the value of a register, or all values after concurrent writes')
    .argument('<key>', 'SPACE/KEY')
    .action(async (key: string) => {
      const document = await createClient(io).ask(routes.getRegister, { key })
      const only = document.values.length === 1 ? document.values[0]!.value : null
      // A single value goes to a pipe unchanged, so that scripts can use it.
      const shown = (value: string) => (io.stdout.isTTY === true ? printableLines(value) : value)
      await io.document(document, () => (only === null ? printable(valuesText(document)) : shown(only)))
    })
  examples(command, 'kairos reg get crew/plan', 'kairos reg get crew/plan --json')
}

function registerEntangle(parent: Command, io: Io): void {
  const command = parent
    .command('entangle')
    .description('link up to 16 keys of one space, so that they are written and observed together')
    .argument('<keys...>', 'SPACE/KEY')
    .option('--undo', 'separate these keys and all that are entangled with them')
    .action(async (keys: string[], { undo }: { undo?: true }) => {
      const document = await createClient(io).ask(routes.entangleRegisters, { keys, undo })
      const text = undo ? `separated ${keys.join(', ')}` : `entangled ${document.entangled.join(', ')}`
      await io.document(document, () => printable(text))
    })
  examples(command, 'kairos reg entangle crew/plan crew/ship', 'kairos reg entangle crew/plan --undo')
}

function registerWatch(parent: Command, io: Io): void {
  const command = parent
    .command('watch')
    .description('print the registers under a prefix, and then each change')
    .argument('<prefix>', 'SPACE, or SPACE/PREFIX')
    .action(async (prefix: string) => {
      for await (const row of createClient(io).rows(routes.watchRegisters, { prefix })) {
        if (row.type === 'ready') io.note(`ready: watching ${printable(prefix)}`)
        else await io.row(row, () => lineOf(row))
      }
      throw new CodedError('E_STOPPING', 'the node ended the watch')
    })
  examples(command, 'kairos reg watch crew/')
}

function valuesText({ values }: routes.RegisterDocument): string {
  const texts = values.map(({ value, writer, rule }) => {
    return `${value ?? '(deleted)'} (${writer}${rule === null ? '' : `, observed by the rule ${rule}`})`
  })
  return values.length === 1 ? texts[0]! : `${values.length} values: ${texts.join(', ')}`
}

function lineOf(document: routes.RegisterDocument): string {
  return printable(`${document.key}: ${document.values.length === 0 ? 'written' : valuesText(document)}`)
}
