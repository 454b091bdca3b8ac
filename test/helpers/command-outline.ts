import { z } from 'zod'

const jsonOf = (schema) => ({ ...z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }), $schema: undefined })

/** The parts of a command's definition that can be written down, as `test/fixtures/released/commands.json` has them. */
export function outlineOf({ since, grows, schema, returns }) {
  const outline = {
    since,
    grows: typeof grows === 'number' ? grows : 'varies',
    schema: jsonOf(z.strictObject(schema)),
    returns: returns && jsonOf(returns),
  }
  return JSON.parse(JSON.stringify(outline))
}
