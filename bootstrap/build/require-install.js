// Runs before `npm start` and `npm test`. It is plain JavaScript, because the machine's own Node may be old.
import { existsSync } from 'node:fs'
import { isNodeTooOld, refuseNode } from '../../node/required-node.js'

if (isNodeTooOld) await refuseNode()

if (!existsSync(new URL('../../node_modules/commander', import.meta.url))) {
  process.stderr.write('The libraries of Kairos are not installed. Run `npm install`, and then this command again.\n')
  process.exitCode = 1
}
