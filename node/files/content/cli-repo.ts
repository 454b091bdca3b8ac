import type { Command } from 'commander'
import { collectGarbage, showRepo, verifyRepo } from './routes.ts'
import type { RepoStatDocument } from './schemas.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { percent } from '../../base/cli/progress.ts'
import { showGc, showVerify } from './repo-rows.ts'
import { humanSize, list } from '../../base/cli/text.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'

export const register: Register = (program, io) => {
  const repo = program.command('repo').description('manage the block store of this node')
  examples(repo, 'kairos repo stat')
  const stat = routeVerb(repo, io, showRepo, {
    name: 'stat',
    description: 'show the usage and quota of the block store',
    examples: ['kairos repo stat', 'kairos repo stat --json'],
    text: statText,
  })
  peerFlag(stat, io, 'host')
  registerGc(repo, io)
  registerVerify(repo, io)
}

function registerGc(repo: Command, io: Io): void {
  const command = repo
    .command('gc')
    .description('remove unpinned blocks; reads and writes continue meanwhile')
    .action(() => showGc(io, createClient(io).rows(collectGarbage)))
  examples(command, 'kairos repo gc')
}

function registerVerify(repo: Command, io: Io): void {
  const command = repo
    .command('verify')
    .description('check every block against its hash; exit code 5 if one is damaged')
    .option('--repair', 'fetch damaged blocks from other nodes')
    .option('--clear', 'first reset the counts of damaged blocks, of which `doctor` warns')
    .action(({ repair, clear }: { repair?: true; clear?: true }) =>
      showVerify(io, createClient(io).rows(verifyRepo, { repair, clear })),
    )
  examples(command, 'kairos repo verify --repair')
}

function statText(stat: RepoStatDocument): string {
  const { blocks, usedBytes, quotaBytes, freeBytes, roomBytes = freeBytes, pins, path, uses, beside } = stat
  const free = roomBytes < freeBytes ? `${humanSize(roomBytes)} of the disk` : `${humanSize(freeBytes)} of the quota`
  const quota = roomBytes < freeBytes ? ', but the disk has less room' : ''
  return list([
    ['blocks', String(blocks)],
    ['used', `${humanSize(usedBytes)} of ${humanSize(quotaBytes)}, ${percent(usedBytes, quotaBytes)}${quota}`],
    ...usesRows(uses),
    ['free for pins', `${free}, with what gc would free`],
    ['pins', `${pins.pinned} pinned, ${pins.pinning} on the way, ${pins.failed} failed`],
    ...scrubRows(stat),
    ['path', path],
    ...besideRows(beside),
  ])
}

function scrubRows({ scrub, damage, blocks }: RepoStatDocument): [string, string][] {
  if (scrub === undefined) return []
  const { state, checkedBlocks, checkedBytes, finished, next } = scrub
  const total = Math.max(blocks, checkedBlocks)
  const now = {
    running: `running, ${percent(checkedBlocks, total || 1)}, ${checkedBlocks} of ${total} blocks, ${humanSize(checkedBytes)}`,
    waiting: `next at ${next}`,
    paused: 'paused in low power',
    off: 'off',
  }
  const rows: [string, string][] = [
    ['scrub', now[state]],
    ['  last finished', finished ?? 'never'],
  ]
  if (damage) rows.push(['damaged blocks', `${damage.found} found, ${damage.healed} repaired, last at ${damage.last}`])
  return rows
}

function usesRows(uses: RepoStatDocument['uses']): [string, string][] {
  if (uses === undefined) return []
  const budget = uses.epochBudgetBytes === null ? '' : `, of a budget of ${humanSize(uses.epochBudgetBytes)}`
  return [
    ['  by pins', humanSize(uses.pinBytes)],
    ['  by epochs', `${humanSize(uses.epochBytes)}${budget}`],
    ['  not pinned', humanSize(uses.unpinnedBytes)],
  ]
}

function besideRows(beside: RepoStatDocument['beside']): [string, string][] {
  if (beside === undefined) return []
  const sizes = Object.entries(beside).map(([name, bytes]) => `${name.replace('Bytes', '')} ${humanSize(bytes)}`)
  return [['outside the quota', sizes.join(', ')]]
}
