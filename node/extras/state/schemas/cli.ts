import { Option, type Command } from 'commander'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { refuseDeepNesting } from '../../../../protocols/shared/nesting.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, repeatedArgument, type Register } from '../../../base/cli/program.ts'
import { readText } from '../../../base/cli/read-text.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { staleFlag } from '../../../base/cli/stale.ts'
import { printable, printableLines, table } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { compatibility } from './commands.ts'
import * as routes from './routes.ts'

/** The node applies the limit of a schema, which does not count white space. */
const MAX_FILE_BYTES = 1_048_576

export const register: Register = (program, io) => {
  const schema = program
    .command('schema')
    .description('manage the JSON Schemas that keys, registers and messages must match')
  examples(schema, 'kairos schema add order order.json --bind kv:orders/', 'kairos schema ls')
  registerAdd(schema, io)
  routeVerb(schema, io, routes.listSchemas, {
    name: 'ls',
    description: 'list the schemas with their newest version and their bindings',
    examples: ['kairos schema ls'],
    text: ({ schemas }) => (schemas.length === 0 ? 'the cell has no schemas' : schemaTable(schemas)),
  })
  routeVerb(schema, io, routes.getSchema, {
    flags: { at: { value: 'version' } },
    description: 'print a schema',
    examples: ['kairos schema get order', 'kairos schema get order --at 1'],
    text: (document) => printableLines(JSON.stringify(document.schema, null, 2)),
  })
  registerCheck(schema, io)
  routeVerb(schema, io, routes.bindSchema, {
    description: 'check future values under a prefix against a schema',
    examples: ['kairos schema bind order topic:orders.'],
    text: rowText,
  })
  routeVerb(schema, io, routes.unbindSchema, {
    examples: ['kairos schema unbind order topic:orders.'],
    text: rowText,
  })
  routeVerb(schema, io, routes.removeSchema, {
    examples: ['kairos schema rm order'],
    text: ({ name }) => `removed ${name}`,
  })
}

function modeOption(): Option {
  const description = 'how a new version must be compatible; the default is this schema’s last mode, or backward'
  return new Option('--compatibility <mode>', description).choices(compatibility.options)
}

function registerAdd(parent: Command, io: Io): void {
  const command = parent
    .command('add')
    .description('add a schema, or a new version that is compatible with the earlier ones')
    .argument('<name>', 'the name of the schema')
    .argument('<file>', 'a JSON Schema, 2020-12 or draft-07; - reads stdin')
    .option('--bind <target>', 'kv:PREFIX, reg:PREFIX or topic:PREFIX; may be repeated', repeatedArgument)
    .addOption(modeOption())
    .action(async (name: string, file: string, flags: { bind?: string[]; compatibility?: routes.Compatibility }) => {
      const row = await createClient(io).ask(routes.addSchema, { name, schema: await readSchema(io, file), ...flags })
      await io.document(row, () => (io.flags.quiet ? row.cid : rowText(row)))
    })
  examples(command, 'kairos schema add order order.json --bind kv:orders/')
}

function registerCheck(parent: Command, io: Io): void {
  const command = parent
    .command('check')
    .description('check a value against a schema, or with --next a new version against the earlier ones')
    .argument('<name>', 'the name of the schema')
    .argument('<file>', 'the value as JSON; - reads stdin')
    .addOption(new Option('--at <version>', 'a number or a CID; the default is the newest version').conflicts('next'))
    .option('--next', 'the file is the next version of the schema')
    .addOption(modeOption().implies({ next: true }))
    .action(async (name: string, file: string, flags: { at?: string; next?: true; compatibility?: 'none' }) => {
      const client = createClient(io)
      const { at, next, compatibility } = flags
      const verdict = next
        ? await client.ask(routes.reviewSchema, { name, schema: await readSchema(io, file), compatibility })
        : await client.ask(routes.checkAgainstSchema, { name, value: await readText(io, file, MAX_FILE_BYTES), at })
      if (!verdict.ok) io.exitCode = next ? EXIT.refused : EXIT.invalid
      const success = next ? `it can be added as the next version of ${name}` : `the value matches ${name}`
      await io.document(verdict, () => printable(verdict.problem ?? success))
    })
  staleFlag(command, io)
  examples(command, 'kairos schema check order value.json', 'kairos schema check order order-v2.json --next')
}

async function readSchema(io: Io, file: string): Promise<Record<string, unknown>> {
  const text = await readText(io, file, MAX_FILE_BYTES)
  try {
    const schema = JSON.parse(text) as Record<string, unknown>
    refuseDeepNesting(schema)
    return schema
  } catch (cause) {
    throw new CodedError('E_SCHEMA_INVALID', `${file} is not usable JSON: ${messageOf(cause)}`, { cause })
  }
}

function rowText({ name, version, cid, bindings }: routes.SchemaRow): string {
  return printable(`${name} version ${version} is ${cid}, bound to ${bindings.join(', ') || 'nothing'}`)
}

function schemaTable(rows: routes.SchemaRow[]): string {
  return table(
    ['NAME', 'VERSION', 'COMPATIBILITY', 'BOUND TO', 'CID'],
    rows.map((row) => [row.name, `${row.version}`, row.compatibility, row.bindings.join(' ') || '-', row.cid]),
  )
}
