/** Tells the operator what a restore has not brought back, and which commands help. */
import { existsSync } from 'node:fs'
import { featureMapKeys, entries, type Tree } from '../../../consensus/cell-state/index.ts'
import { elsewhere, joinAdvice, kairos, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { printable } from '../../base/cli/text.ts'
import type { Workplace } from '../../base/cli/workplace.ts'
import { loadConfig } from '../../base/config/node-config.ts'
import { checkConfig } from '../../sensing/coherence/index.ts'
import type { Rescue } from '../../base/host/rescue.ts'
import { hasStores } from './archive.ts'
import type { Identity } from './identity.ts'
import { notesOnSealed } from './state.ts'
import type { Verified } from './verify.ts'

/** The keys of the configuration that name files or programs. A program without a directory is sought on the PATH. */
const FILE_KEY = /\.tls\.(cert|key)$|^signal\.path$|_path$/
const PROGRAM_KEY = /hook$/
const NAMED_SITES = 16

const has = (tree: Tree, map: string): boolean => !entries(tree, { prefix: featureMapKeys(map) }).next().done

export function* notesOn(
  { header, tree, files }: Verified,
  identity: Identity,
  rescue: Partial<Rescue>,
): Generator<string | Advice> {
  if (identity.isTrial) return yield* notesOnTrial(tree, header.content)
  if (identity.kind === 'new')
    yield (
      'The backup has no key, so this node founds a new mesh with the pins, names and other agreed state of the old ' +
      'one. The old members, epochs, IPNS addresses, agents, functions and channels are not restored, and all ' +
      `tokens are void. Make them again with ${kairos('invite')}, \`name publish\`, \`agent start\`, \`function deploy\` and ` +
      '`token create`. If you have the key, restore into another empty directory with --key FILE.'
    )
  else
    yield joinAdvice([
      'This node is the only voter of its cell, and open tickets are void. Each other full node that is left joins',
      suggest`this one by ${elsewhere('recover')} there. In a mesh with other operators, those must accept the new`,
      'generation by a motion. All tokens are ' +
        `void too, and the agents that they started are suspended until ${kairos('agent update')} resumes them. ` +
        'The functions that they deployed are suspended until you deploy them again. Open tallies are lost.',
    ])
  yield (
    'You may have taken access away after the backup was made, so nothing is public or shared, and no other node ' +
    `has access. When the node runs, check ${kairos('share ls')}, end what you had withdrawn, and run ` +
    `${kairos('share confirm')}.`
  )
  yield* notesOnSealed(tree, identity, rescue)
  if ((identity.kind === 'new' || !hasStores({ header, files })) && !identity.isOwnDirectory)
    yield (
      'What the node kept for itself is not restored: its signals, registers, reminders, ' +
      `gatherings, data sets and the directories that it synced. Add them again with ${kairos('signal add')}, \`space create\`, ` +
      '`practice remind`, `practice gather`, `data add` and `folder join`.'
    )
  if (!header.content && header.pins > 0)
    yield (
      `The backup has no content. Each pin waits until ${kairos('add')} stores its blocks again, or a connected peer has ` +
      `them. ${kairos('pin recover')} then repairs the pins that have failed, and ${kairos('pin rm')} gives one up. Add models ` +
      'and glyphs again from their files.'
    )
  if (!header.content && has(tree, 'readings')) yield noteOnReadings(tree)
  if (has(tree, 'learn-budgets')) yield `Privacy budgets are frozen until you run ${kairos('data confirm')}.`
  if (identity.kind === 'new' && (has(tree, 'host-copies') || has(tree, 'host-guests')))
    yield (
      `The hosts and tenants stay in the old mesh. End their entries with ${kairos('pin add CID --without CELL')} and ` +
      `${kairos('host rm CELL')}.`
    )
  else if (has(tree, 'host-copies'))
    yield suggest`Your hosts still keep what you gave them after the backup, but your names have gone back to their earlier versions. Ask a host’s operator to run ${elsewhere('pin ls', [], { on: 'cells' })} and send you the CIDs. Then fetch them with ${kairos('get CID')}, and add them again.`
  if (has(tree, 'folders')) yield noteOnFolders(identity, header.content)
}

function* notesOnTrial(tree: Tree, hasContent: boolean): Generator<string> {
  yield (
    'This is a trial. The node has a new key, a mesh of its own and none of your settings, so it reaches no member and ' +
    `publishes nothing. Look at it with ${kairos('pin ls')}, \`name ls\`, \`get\` and \`kv ls\`, and then stop it and delete its directory.`
  )
  if (!hasContent) yield 'The backup has no content, so the pins are listed but cannot be read.'
  else if (has(tree, 'folders')) yield `To read a folder, run ${kairos('folder recover DIRECTORY --key-file FILE')}.`
}

function noteOnReadings(tree: Tree): string {
  const prefix = featureMapKeys('readings')
  const commands = entries(tree, { prefix })
    .take(NAMED_SITES)
    .map(([key]) => kairos(`signal forget ${printable(key.slice(prefix.length).replace('/', ' '))}`))
  return (
    'Stored readings are gone unless a host has them. Such a signal cannot be stored or read until you remove the ' +
    `record of each site: ${commands.toArray().join(', ')}.`
  )
}

function noteOnFolders({ kind }: Identity, hasContent: boolean): string {
  if (kind !== 'new')
    return (
      'The devices and hosts of each folder bring back its later changes, and links to files have ended. ' +
      `${kairos('folder status')} says if a folder needs anything more.`
    )
  const first = hasContent
    ? `Get their files with ${kairos('folder recover DIRECTORY --key-file FILE')}, and add`
    : 'Their stored versions are gone too. Add'
  return (
    `This node has no key of the old folders. ${first} the directories again with ${kairos('folder add')}. ` +
    `${kairos('doctor')} names the old folders until you remove them.`
  )
}

function* textsIn(section: object, prefix = ''): Generator<[key: string, text: string]> {
  for (const [name, value] of Object.entries(section))
    if (typeof value === 'string') yield [prefix + name, value]
    else if (typeof value === 'object' && value !== null) yield* textsIn(value, `${prefix}${name}.`)
}

/** A backup has no file from outside the node's directory, and the node may not start without one. */
export async function faultsOfConfig({ paths, env }: Workplace): Promise<string[]> {
  try {
    const { config } = await loadConfig({ path: paths.config, env })
    checkConfig(config)
    const isFile = (key: string, text: string): boolean =>
      FILE_KEY.test(key) || (PROGRAM_KEY.test(key) && /[\\/]/.test(text))
    return textsIn(config)
      .filter(([key, text]) => isFile(key, text) && !existsSync(text))
      .map(([key, text]) =>
        printable(
          `${key} names ${text}, which is not on this machine and not in the backup. Put it there, or run ` +
            `${kairos(`config set ${key} PATH`)}, or take the setting out of ${paths.config}.`,
        ),
      )
      .toArray()
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    return [`${messageOf(error)}. Mend ${paths.config}, and check it with ${kairos('config validate')}.`]
  }
}
