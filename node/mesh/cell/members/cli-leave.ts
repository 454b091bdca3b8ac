import { Option } from 'commander'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { leaveAsOperator, leaveCell } from '../routes.ts'
import { awaitStop } from '../../../base/cli/await-stop.ts'
import { createClient, type Client } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import { advise, type Io } from '../../../base/cli/io.ts'
import { askRole } from '../../../base/cli/own-view.ts'
import { showId } from '../../../base/http/identity-routes.ts'
import { examples, limitArgument, type Register } from '../../../base/cli/program.ts'
import { createStatusLine } from '../../../base/cli/progress.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import { printable } from '../../../base/cli/text.ts'
import { givenUpLines } from '../text.ts'

interface Flags {
  yes?: true
  operator?: true
  lost?: true
  drain: boolean
  drainTimeout?: number
}

export const register: Register = (program, io) => {
  const verb = spelled(program.command('leave'), { drainTimeoutMs: '--drain-timeout' })
    .description('leave the cell: move this node’s pins to other members, give up its vote, and stop it')
    .option('-y, --yes', 'do not ask')
    .option('--lost', 'give up the data that this node cannot hand in')
    .option(
      '--no-drain',
      'leave immediately, and give up the content, the readings and the folders that only this node has',
    )
    .option('--drain-timeout <duration>', 'give up if no copy has moved for this long (10m)', limitArgument)
    .addOption(
      new Option(
        '--operator',
        'take the whole cell out of the mesh, once the other operators have voted for that',
      ).conflicts(['drain', 'drainTimeout', 'lost']),
    )
    .action((flags: Flags) => (flags.operator ? leaveMesh : leave)(io, flags))
  examples(verb, 'kairos leave --yes', 'kairos leave --yes --no-drain', 'kairos leave --operator')
}

async function leaveMesh(io: Io, { yes }: Flags): Promise<void> {
  if (yes === undefined)
    await confirm(
      io,
      'This cell gives up its seat as an operator, and this node stops. Copies that it hosts for others do not move.',
    )
  const client = createClient(io)
  let document: { left: string } | undefined
  for await (const row of client.rows(leaveAsOperator, {})) {
    if ('left' in row) document = row
    else if (!io.flags.json) {
      const who = `the other operators${row.needsOwnVotes ? ' and the other validators of this cell' : ''}`
      // The command cannot end without this line, so --quiet does not hide it.
      io.stderr.write(`waiting until ${who} have run ${kairos(`validator vote ${row.motion.slice(0, 12)}`)}\n`)
      advise(
        io,
        `After Ctrl-C the motion stays open, and this command resumes. ${kairos('validator withdraw')} takes it back.`,
      )
    }
  }
  await awaitStop(io, client)
  await io.document(document, () =>
    printable(
      `${document?.left} is no longer an operator; this node has stopped, and you can stop the cell’s other nodes`,
    ),
  )
}

async function leave(io: Io, { yes, lost, drain, drainTimeout }: Flags): Promise<void> {
  const client = createClient(io)
  await requireFullNode(client)
  if (yes === undefined) await confirm(io, 'This node gives up its vote in the cell and stops.')
  const drainTimeoutMs = drainTimeout === undefined ? undefined : Math.ceil(drainTimeout * 1000)
  const line = createStatusLine(io)
  let document: { left: string; givenUp?: string[] } | undefined
  let isTold = false
  try {
    for await (const row of client.rows(leaveCell, { drain, drainTimeoutMs, lost })) {
      if ('left' in row) document = row
      else if (isTold) line.show(() => `${copies(row.copiesLeft)} left`)
      else {
        if (!io.flags.json)
          io.note(
            `moving ${copies(row.copiesLeft)} to other members first; Ctrl-C cancels, and the node stays a member`,
          )
        isTold = true
      }
    }
  } finally {
    line.clear()
  }
  await awaitStop(io, client)
  const lines = [`left cell ${document?.left}, stopped`, ...givenUpLines(document?.givenUp)]
  await io.document(document, () => lines.map((one) => printable(one)).join('\n'))
}

/** The usual refusal says to run the command on a full node, which would then leave in place of this one. */
async function requireFullNode(client: Client): Promise<void> {
  const role = await askRole(client)
  if (role === undefined || role === 'full') return
  const { name } = await client.ask(showId)
  throw new CodedError('E_NOT_IN_ROLE', `only a full node can leave by itself, and this is a ${role} node`, {
    hint: suggest`run ${command('member rm', [name], { on: 'fellow' })} on a full node of the cell, and then ${command('stop')} here`,
  })
}

function copies(count: number): string {
  return count === 1 ? '1 copy' : `${count} copies`
}
