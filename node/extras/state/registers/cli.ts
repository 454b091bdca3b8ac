import type { Command } from 'commander'
import { MAX_VALUE_BYTES } from '../../../../protocols/registers/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, printableLines, shellWord } from '../../../base/cli/text.ts'
import * as routes from './routes.ts'

const WAS = { was: { value: 'version' } }

export const register: Register = (program, io) => {
  const reg = program.command('reg').description('read and write registers, which span cells and accept writes offline')
  examples(reg, 'kairos reg set crew/plan north', 'kairos reg get crew/plan')
  routeVerb(reg, io, routes.setRegister, {
    flags: WAS,
    description: 'write a value, which replaces all values that this node has seen; give - to read it from stdin',
    examples: ['kairos reg set crew/plan north', 'kairos reg set crew/plan north --with crew/ship=tern'],
    meant: async (given) =>
      given.value === '-' ? { ...given, value: await readText(io, '-', MAX_VALUE_BYTES) } : given,
    text: lineOf,
  })
  routeVerb(reg, io, routes.getRegister, {
    description: 'print the value of a register, or all values after concurrent writes',
    examples: ['kairos reg get crew/plan', 'kairos reg get crew/plan --json'],
    text(document) {
      const only = document.values.length === 1 ? document.values[0]!.value : null
      if (only === null) return printable(valuesText(document))
      // A single value goes to a pipe unchanged, so that scripts can use it.
      return io.stdout.isTTY === true ? printableLines(only) : only
    },
  })
  routeVerb(reg, io, routes.listRegisters, {
    name: 'ls',
    flags: { after: { value: 'key' } },
    description: 'list the registers of a space, or those under a prefix',
    examples: ['kairos reg ls crew', 'kairos reg ls crew --conflicts'],
    text: lineOf,
    cut: ({ key }, { limit }, count) => (count === limit ? `there may be more: --after ${shellWord(key)}` : undefined),
  })
  routeVerb(reg, io, routes.removeRegister, {
    flags: WAS,
    description: 'delete the values that this node has seen; a concurrent write stays visible',
    examples: ['kairos reg rm crew/plan'],
    text: lineOf,
  })
  routeVerb(reg, io, routes.observeRegister, {
    flags: { ...WAS, pick: { value: 'value' } },
    description:
      'choose one of several concurrent values by a rule; entangled keys get their values from the same write',
    examples: ['kairos reg observe crew/plan --rule latest', 'kairos reg observe crew/plan --pick north'],
    text: lineOf,
  })
  routeVerb(reg, io, routes.entangleRegisters, {
    flags: { keys: { value: 'keys...', help: 'SPACE/KEY' } },
    description: 'link up to 16 keys of one space, so that they are written and observed together',
    examples: ['kairos reg entangle crew/plan crew/ship', 'kairos reg entangle crew/plan --undo'],
    text: ({ entangled }, _, { keys, undo }) =>
      printable(undo ? `separated ${keys.join(', ')}` : `entangled ${entangled.join(', ')}`),
  })
  registerWatch(reg, io)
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
