// The actions that several plans advise.
import {
  command,
  onNodes,
  phrase,
  suggest,
  type Action,
  type ActionTerms,
  type Advice,
} from '../../../protocols/shared/advice.ts'
import { someOf } from '../../base/cli/text.ts'

const MAX_NAMED = 8

export const recoverWith = (args: readonly string[], terms?: ActionTerms): Action => command('recover', args, terms)

export const listNames = (nodes: readonly { name: string }[]): string[] =>
  nodes.slice(0, MAX_NAMED).map(({ name }) => name)

export const NEW_KEY = recoverWith(['--new-key'], { if: 'last' })

/** The second of two voters gets a leader only by this command. */
export const keepOn = (name: string): Action => recoverWith(['--keep', name], { ...onNodes(name), if: 'damaged' })

export function startThem(nodes: readonly { name: string }[], verb = 'Start'): Advice {
  const text = `${verb} ${someOf(nodes.map(({ name }) => name))}`
  return phrase(text, command('run', [], onNodes(...listNames(nodes))))
}

/** An absence is no evidence of a loss, so a person decides which of the names belong in the command. */
export function giveUp(names: readonly string[], terms?: ActionTerms): Advice {
  const action = recoverWith(['--lost', ...names.slice(0, MAX_NAMED)], { ...terms, if: 'lost' })
  return names.length === 1
    ? suggest`If ${names[0]!} is lost for good, run ${action}`
    : suggest`If they are lost for good, run ${action}, and leave out any that may return`
}

/** Another node prints its line, and this one accepts it. @param where - the words for that node */
export function fetchLine(where: string, place: ActionTerms, premise?: Action['if']): Advice {
  const from = recoverWith(['--line'], place)
  const accept = recoverWith(['--accept', 'LINE'], { from, ...(premise && { if: premise }) })
  return phrase(suggest`run ${from} ${where}, and accept its line here`.text, accept)
}

/** This node prints its line, and others accept it. */
export function sendLine(text: string, place: ActionTerms): Advice {
  return phrase(text, recoverWith(['--accept', 'LINE'], { ...place, from: recoverWith(['--line']) }))
}

export const CONFIRM_ACCESS = suggest`Nothing is public or shared, and no other node has access, until you confirm it. When this node runs, check ${command('share ls')}, end what you had withdrawn without this node, and run ${command('share confirm')}.`
