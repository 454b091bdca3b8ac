import { spawn } from 'node:child_process'
import type { Io } from '../../../base/cli/io.ts'
import { createClient } from '../../../base/cli/client.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { endSessions, makeCode } from './routes.ts'
import { browserOpener } from '../../../base/system/tools.ts'

interface Flags {
  readOnly?: true
  revoke?: true
  open: boolean
}

export const register: Register = (program, io) => {
  const command = program
    .command('ui')
    .description('open the node’s web page in a browser; the sign-in link works once, within 5 minutes')
    .option('--read-only', 'open a read-only page')
    .option('--no-open', 'only print the link')
    .option('--revoke', 'sign out all browsers instead')
    .action(async ({ readOnly, revoke, open }: Flags) => {
      const client = createClient(io)
      if (revoke) {
        await io.document(await client.ask(endSessions), () => 'every browser is signed out')
        return
      }
      const page = await client.ask(makeCode, { right: readOnly ? 'read' : 'admin' })
      // The node does not know under which scheme, name and path a proxy offers it.
      if (io.flags.api !== undefined) page.url = `${io.flags.api.replace(/\/+$/, '')}/${new URL(page.url).hash}`
      await io.document(page, () => page.url)
      if (open && io.stdout.isTTY === true && !io.flags.quiet && !io.flags.json) openBrowser(io, page.url)
    })
  examples(command, 'kairos ui', 'kairos ui --read-only --no-open')
}

/** If no browser can be started, the user opens the printed address by hand. */
function openBrowser({ env }: Io, url: string): void {
  const [program, ...args] = browserOpener(env)
  if (program === undefined) return
  const child = spawn(program, [...args, url], { stdio: 'ignore', detached: true })
  child.on('error', () => undefined)
  child.unref()
}
