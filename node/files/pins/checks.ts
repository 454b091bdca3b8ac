import { pinOf, storedClaims, type Tree } from '../../../consensus/cell-state/index.ts'
import {
  command,
  configure,
  elsewhere,
  kairos,
  onNodes,
  phrase,
  suggest,
  type Action,
  type Advice,
} from '../../../protocols/shared/advice.ts'
import { bad, good, warning, type Finding } from '../../base/host/findings.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { claimantOf } from './claims/claims.ts'
import { namesOn } from './claims/version-claims.ts'
import type { Census } from './copies/census.ts'
import type { CellPinHealth, PinHealth } from './health.ts'
import { newestOfSet } from './marks/name-readers.ts'

/** A pin that is fetched gets a block every few seconds; without any for so long, something is wrong. */
const LONGEST_IDLE_MS = 300_000

/** Known bad states of the pins; nothing where this node keeps none. */
export async function checkPins({ pins, cellState }: Pick<Parts, 'pins' | 'cellState'>): Promise<Finding[]> {
  if (pins === undefined) return []
  const health = await pins.health()
  const own = [failed(health, cellState?.tree), queue(health), ...handover(health), ...(await pins.deferred.findings())]
  const { cell } = health
  if (cell === undefined) return own
  return [
    ...own,
    checkHolders(cell) ?? checkCopies(health.census, cellState?.tree),
    repair(cell),
    proofs(cell),
    // A cell that has not started knows nothing yet, and another finding says why.
    ...(cellState?.applied === 0 ? [] : [space(cell)]),
    ...((await pins.removals?.findings()) ?? []),
  ]
}

const IF_LOST = { if: 'content-lost' } as const
const removePin = (cid: string): Action => command('pin rm', [cid, '--all-claims'], IF_LOST)
const counted = (count: number, noun = 'pin'): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** `pin rm` alone does not end the loss of a folder's version, of kept readings, or of the newest version of a set name. */
function adviseOnLoss(tree: Tree | undefined, cid: string): Advice {
  const remove = suggest`if the content is gone for good, run ${removePin(cid)}`
  const set = tree && namesOn(tree, cid, 'set').find(({ name }) => newestOfSet(tree, name) === cid)?.name
  if (set !== undefined)
    return suggest`it is the newest version of ${set}; if it is gone for good, go back with ${command('name revert', [set], IF_LOST)} and then run ${removePin(cid)}, or remove the name and all its versions with ${command('name rm', [set], IF_LOST)}`
  const pin = tree && pinOf(tree, cid)
  const claimants = pin ? storedClaims(tree, pin).map(({ by, expires }) => ({ ...claimantOf(by), expires })) : []
  const record = claimants.find(({ kind }) => kind === 'readings')?.id
  if (record !== undefined)
    return suggest`${remove}; ${command('signal forget', record.split('/'), IF_LOST)} deletes all kept readings of that signal and site, including the intact ones`
  // The claims of a removed folder expire, and are not renewed.
  const id = claimants.find(({ kind, expires }) => kind === 'folder' && !expires)?.id?.slice(0, 12)
  if (id === undefined) return remove
  return suggest`${remove}; the folder ${id} would pin it again, so first run ${elsewhere('folder status', [id, '--verify'])} on a device and ${kairos(`folder prune ${id}`)} here, which removes all earlier versions, or give the folder up with ${command('folder rm', [id, '--everywhere'], IF_LOST)}`
}

function adviseOnSleeper(name: string): Advice {
  return suggest`wake ${name}, which may have the last copy, or run ${command('member rm', [name, '--lost'], { if: 'lost' })} if it is lost for good`
}

function failed({ failed: { count, first } }: PinHealth, tree: Tree | undefined): Finding {
  if (first === undefined) return good('pins', 'no pin has failed here')
  const why = first.reason === null ? '' : `: ${first.reason.message || first.reason.code}`
  return bad(
    'pins',
    `${counted(count)} failed here; the first one is ${first.cid}${why}`,
    suggest`${kairos('pin status --local --filter pin_error')} lists them; when the cause is mended, run ${command('pin recover', ['--local'])}; ${adviseOnLoss(tree, first.cid)}`,
  )
}

function queue({ underWay: { count, idleMs = 0 } }: PinHealth): Finding {
  if (count === 0) return good('pin queue', 'empty')
  if (idleMs < LONGEST_IDLE_MS) return good('pin queue', `${counted(count)} under way`)
  return bad(
    'pin queue',
    `${counted(count)} under way, and nothing has moved for ${Math.round(idleMs / 60_000)} minutes`,
    `${kairos('pin status --local --filter pinning,pin_queued')} shows what each pin waits for; start a node that has the content`,
  )
}

function handover({ withheld = [] }: PinHealth): Finding[] {
  const [first] = withheld
  if (first === undefined) return []
  const message = `this node keeps its copy of ${counted(withheld.length)}, because another copy cannot be read`
  const remedy = `keep this node running, so that the holder repairs its copy from it; ${kairos(`pin status ${first.cid}`, '')} shows the repair`
  return [warning('pin handover', `${message}: ${first.reason}`, remedy)]
}

function checkCopies(census: Census | undefined, tree: Tree | undefined): Finding {
  const { lacking = [], isPartial, looked } = census ?? {}
  const among = isPartial ? `, among the first ${looked} pins` : ''
  const worst =
    lacking.find(({ gap }) => gap === 'failed') ?? lacking.find(({ gap }) => gap !== 'fetching') ?? lacking[0]
  if (isPartial && census?.hasFailures && (worst?.gap ?? 'fetching') === 'fetching')
    return warning(
      'pin copies',
      `some copies have failed, and only ${looked} pins were counted`,
      suggest`${command('stable')} counts all`,
    )
  if (worst === undefined) return good('pin copies', `every pin has enough copies${among}`)
  const { cid, name, wants, has, gap, holders, sleepers } = worst
  const uncounted = has === 0 && sleepers ? ` (not counting ${sleepers.join(', ')}, which may sleep)` : ''
  const message = `too few copies of ${counted(lacking.length)}${among}; ${cid}${name && ` (${name})`} wants ${wants} and has ${has}${uncounted}`
  const names = holders.join(', ')
  if (gap === 'fetching') return good('pin copies', `${message}, and is being copied to ${names}`)
  if (gap === 'seeking')
    return warning(
      'pin copies',
      `${message}, and no node is sending it to ${names}`,
      suggest`${command('pin status', [cid])} says why`,
    )
  const plan = suggest`${command('pin plan')} shows what repair will do`
  if (gap === 'unplaced') return warning('pin copies', message, plan)
  if (gap === 'silent')
    return warning(
      'pin copies',
      `${message}, with no answer from ${names}`,
      suggest`${phrase(`start ${names}`, command('run', [], onNodes(...holders)))}; ${plan}`,
    )
  // The finding `pins` names this way out too, but not while the fetch is tried again.
  const exit = has === 0 ? suggest`; ${sleepers ? adviseOnSleeper(sleepers[0]!) : adviseOnLoss(tree, cid)}` : ''
  return bad(
    'pin copies',
    `${message}, because it failed on ${names}`,
    suggest`${kairos(`pin status ${cid}`)} says why, and ${plan}${exit}`,
  )
}

/** Finds pins for which the cell has too few members, whatever these hold. */
function checkHolders({ agreed, short, shortMemory, away }: CellPinHealth): Finding | undefined {
  const first = short.first ?? shortMemory?.first
  if (first === undefined) return undefined
  const of = short.looked < agreed ? `the first ${short.looked} pins` : counted(agreed)
  const which = short.first === undefined ? 'the memory of the mesh' : `${short.count} of ${of}`
  const uncounted = first.has === 0 ? ' on the connected members that are always on' : ''
  const start =
    away.length === 0 ? '' : phrase('start the members that are offline, ', command('run', [], onNodes(...away)))
  const gone = away.length === 0 ? '' : ` (away: ${away.join(', ')})`
  return bad(
    'pin copies',
    `${which} cannot have enough copies${gone}; ${first.name || first.cid} wants ${first.wants} and has ${first.has}${uncounted}`,
    suggest`${start}add a member with ${command('invite', ['--role', 'full'], first.has + away.length < first.wants ? {} : { if: 'chosen' })}, or ask for fewer copies with ${command('pin add', [first.cid, '--rmin', 'N'], { if: 'chosen' })}`,
  )
}

function repair({ isRepairing, isLeader, away }: CellPinHealth): Finding {
  const where = isLeader ? '(this node leads the cell)' : '(applies when this node leads the cell)'
  if (isRepairing) return good('pin repair', `on ${where}`)
  const remedy = configure('pins.repair', 'true')
  if (away.length === 0) return warning('pin repair', `off ${where}`, remedy)
  const message = `off ${where}, while ${away.join(', ')} ${away.length === 1 ? 'is' : 'are'} away`
  return isLeader ? bad('pin repair', message, remedy) : warning('pin repair', message, remedy)
}

function proofs({ unproven, agreed, short: { looked } }: CellPinHealth): Finding {
  const among = looked < agreed ? `, among the first ${looked} pins` : ''
  if (unproven === 0) return good('pin proofs', `no copy has failed its last audit${among}`)
  return bad(
    'pin proofs',
    `${counted(unproven)} with a copy that failed its audit${among}`,
    suggest`${kairos('pin status --filter pin_error')} names the nodes; run ${command('repo verify', ['--repair'], { on: 'nodes' })} there, and look at the disk`,
  )
}

function space({ isSpaceKnown }: CellPinHealth): Finding {
  if (isSpaceKnown) return good('pin space', 'the cell knows this node’s capacity')
  return warning(
    'pin space',
    'the cell does not know this node’s capacity yet',
    `the node reports it within 30 seconds of starting, if the cell has a leader; see ${kairos('cell status', '')}`,
  )
}
