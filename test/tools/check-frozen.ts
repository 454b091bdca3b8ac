// Fails while an agreed command is not frozen. With --write, it adds the missing commands to the released ones.
import { readFileSync, writeFileSync } from 'node:fs'
import { outlineCommands, RELEASED_COMMANDS } from '../helpers/command-outline.ts'

const released = JSON.parse(readFileSync(RELEASED_COMMANDS, 'utf8'))
const open = (await outlineCommands()).filter(([type]) => !Object.hasOwn(released, type))
if (open.length === 0) console.log('Every agreed command is frozen.')
else if (process.argv.includes('--write')) {
  const lines = [...Object.entries(released), ...open].map(([type, one]) => `  "${type}": ${JSON.stringify(one)}`)
  writeFileSync(RELEASED_COMMANDS, `{\n${lines.join(',\n')}\n}\n`)
  console.log(`Now append ${open.length} to FROZEN_COUNTS in consensus/cell-state/command-table.ts.`)
} else {
  console.error(`Command version ${open[0][1].since} is not frozen: ${open.map(([type]) => type).join(', ')}.`)
  console.error('Before a release, run `node test/tools/check-frozen.ts --write`.')
  process.exitCode = 1
}
