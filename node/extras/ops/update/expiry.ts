import { warning, type Finding } from '../../../base/host/findings.ts'
import type { Edition } from './kept-metadata.ts'
import { isOlder } from './versions.ts'
import type { View } from './view.ts'

const WARNED_MS = 28 * 86_400_000

/**
 * Warns before the root expires, and before a release expires that a member still has to install.
 *
 * @param running - the version of this node
 */
export function expiryFindings(view: View, root: Edition | undefined, running: string, now: number): Finding[] {
  const { rollout, confirmed, members } = view
  const due = (check: string, what: string, expiresMs: number, remedy: string): Finding[] => {
    if (!(expiresMs - now <= WARNED_MS)) return []
    const day = new Date(expiresMs).toISOString().slice(0, 10)
    return [warning(check, `${what} ${expiresMs > now ? 'expires' : 'expired'} on ${day}`, remedy)]
  }
  const isUnderWay = rollout?.state === 'running' || rollout?.state === 'halted'
  const isAwaited = isUnderWay && members.some(({ step }) => step !== 'passed' && step !== 'done')
  const needed = isAwaited ? rollout : confirmed && isOlder(running, confirmed.version) ? confirmed : undefined
  return [
    ...due(
      'update root',
      'the root of trust for releases',
      Date.parse(root?.expires ?? ''),
      'make the next root with `npm run release -- root --previous DIR --keys NEW`, and apply a release that it has signed',
    ),
    ...due(
      'update release',
      `release ${needed?.version}, which a member still has to install,`,
      needed?.expiresMs ?? Infinity,
      'install it before that day, or sign it again with `npm run release` and apply the new CID',
    ),
  ]
}
