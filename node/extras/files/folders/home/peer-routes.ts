// docs/internals/folder-home.md has the rules. This code also runs in a browser.
import { definePeerRoute, type PeerRule } from '../../../../base/http/peer-route.ts'
import { answers, requests, type Operation } from './schemas.ts'

/** The handler also checks the folder's id against a limited member's right, and the caller's role in the folder. */
const define = <Op extends Operation>(op: Op, summary: string, limits?: Partial<PeerRule>) =>
  definePeerRoute({
    name: `folder-home/${op}`,
    from: 'mesh',
    need: ['folder.sync'],
    isRepeatable: true,
    maxBytes: 2048,
    maxAnswerBytes: 262_144,
    ...limits,
    summary,
    params: requests[op],
    answers: { document: answers[op] },
  })

export const head = define('head', 'Returns the head of a folder to one of its devices.')
/** The answer comes within 20 seconds, so the long silence spares an idle device the signs of life. */
export const watch = define('watch', 'Tells a device within 20 seconds whether the head has changed or lost a block.', {
  silenceMs: 90_000,
  waitMs: 30_000,
})
export const commit = define('commit', 'Replaces the head of a folder for a writer or an owner.')
export const history = define('history', 'Lists the versions of a folder for one of its devices, newest first.')
export const copies = define('copies', 'Describes the copies of a folder to one of its devices.')
export const hosts = define('hosts', 'Sets the hosts of a folder for an owner.')
export const merged = define('merged', 'Takes the word of an owner that the version at a host may be replaced.')
export const remove = define('remove', 'Removes a folder for an owner.')
export const list = define('list', 'Lists the folders that are shared with the caller.')
export const link = define('link', 'Serves a link to a file for an owner.')
export const links = define('links', 'Lists the links of a folder for one of its devices.')
export const unlink = define('unlink', 'Ends a link for an owner.')
export const devices = define('devices', 'Keeps the report of a device, or returns the reports of all devices.')
