import { InvalidArgumentError, type Command } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable } from '../../../base/cli/text.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import {
  drainMember,
  grantRight,
  labelMember,
  listMembers,
  markAlwaysOn,
  markSleeping,
  removeMember,
  undrainMember,
} from '../routes.ts'
import { drainText, grantText, membersText, othersText, removalText, sleepsText } from '../text.ts'
import { renameMember } from '../../membership/index.ts'

const PEER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

export const register: Register = (program, io) => {
  const members = program.command('member').description('list and manage the members of this node’s cell')
  examples(members, 'kairos members', 'kairos member ls --stale --json')
  routeVerb(members, io, listMembers, {
    name: 'ls',
    isDefault: true,
    description: 'list the members; exit code 5 if there is no quorum',
    examples: ['kairos member ls', 'kairos member ls --stale'],
    isTable: true,
    text: (listed, width) => membersText(listed.members, width) + othersText(listed, width),
  })
  routeVerb(members, io, removeMember, {
    description: 'remove a member (peer id or name) and permanently revoke its certificate',
    examples: [`kairos member rm ${PEER}`, 'kairos member rm alpha-2 --stolen --reason "disk stolen"'],
    text: removalText,
  })
  routeVerb(members, io, grantRight, {
    description: 'let a member invite other nodes into the cell; a majority of the cell must be running',
    examples: ['kairos member grant alpha-2 issue'],
    text: grantText,
  })
  routeVerb(members, io, renameMember, {
    description: 'give a node of this cell (peer id or name) another name; its readings and proofs stay valid',
    examples: ['kairos member rename alpha-2 cellar'],
    text: ({ before, name }) => printable(`${before} is now called ${name}`),
  })
  registerLabel(members, io)
  routeVerb(members, io, markSleeping, {
    description: 'let a member (peer id or name) be off at any time; it keeps copies, but gives up its vote',
    examples: ['kairos member sleeps laptop'],
    text: sleepsText,
  })
  routeVerb(members, io, markAlwaysOn, {
    description: 'mark a sleeping member (peer id or name) as always on, so that it can vote again',
    examples: ['kairos member always-on laptop'],
    text: sleepsText,
  })
  routeVerb(members, io, drainMember, {
    description: 'move all copies off a member (peer id or name) and allocate no new ones to it',
    examples: ['kairos member drain alpha-2'],
    text: drainText,
  })
  routeVerb(members, io, undrainMember, {
    description: 'stop draining a member (peer id or name)',
    examples: ['kairos member undrain alpha-2'],
    text: drainText,
  })
}

function registerLabel(members: Command, io: Io): void {
  const command = spelled(members.command('label <peer> <label>'), { key: '<label>', value: '<label>' })
    .description('set (KEY=VALUE) or remove (KEY=) a label of a member (peer id or name)')
    .action(async (peer: string, label: string) => {
      const document = await createClient(io).ask(labelMember, { peer, ...labelOf(label) })
      const { key, value, name } = document
      await io.document(document, () => printable(`${name}: ${value === null ? `${key} dropped` : `${key}=${value}`}`))
    })
  examples(command, 'kairos member label alpha-2 rack=r12', 'kairos member label alpha-2 rack=')
}

function labelOf(text: string): { key: string; value: string | null } {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Give KEY=VALUE, or KEY= to drop it.')
  return { key: text.slice(0, at), value: text.slice(at + 1) || null }
}
