import { z } from 'zod'
import { CORE_COMMANDS } from '../../consensus/cell-state/index.ts'
import { FEATURES } from '../../node/features.ts'

export const RELEASED_COMMANDS = new URL('../fixtures/released/commands.json', import.meta.url)

/** @returns the type and the outline of every agreed command of this checkout */
export async function outlineCommands() {
  const modules = await Promise.all(FEATURES.flatMap(({ commands }) => commands?.() ?? []))
  return [...CORE_COMMANDS, ...modules.flatMap(({ COMMANDS }) => COMMANDS)].map((one) => [one.type, outlineOf(one)])
}

const jsonOf = (schema) => ({ ...z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }), $schema: undefined })

/** The parts of a command's definition that can be written down, as `test/fixtures/released/commands.json` has them. */
function outlineOf({ since, grows, schema, returns }) {
  const outline = {
    since,
    grows: typeof grows === 'number' ? grows : 'varies',
    schema: jsonOf(z.strictObject(schema)),
    returns: returns && jsonOf(returns),
  }
  return JSON.parse(JSON.stringify(outline))
}
