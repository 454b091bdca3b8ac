import { spawn, type ChildProcess } from 'node:child_process'
import { IS_WINDOWS } from '../system/system.ts'

/** `read` returns when this process's end of the pipe closes. */
const SCRIPT = 'read _; kill -s KILL -- "$1"; [ -n "$2" ] && rm -f "$2" && rmdir "${2%/*}"'

/**
 * Starts a shell that kills a child when this process ends, even by SIGKILL. The caller must kill the shell when the
 * child has ended, because the child's id may then be given to another process.
 *
 * @param target - the id of a process, or the negative id of a process group
 * @param leftover - a file that is then removed too, with its directory
 */
export function startOrphanGuard(target: number, leftover = ''): ChildProcess | undefined {
  // Windows ends the children of a Node process with it, and any user could create C:\bin\sh.exe.
  if (IS_WINDOWS) return undefined
  const args = ['-c', SCRIPT, 'sh', `${target}`, leftover]
  return spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true }).on('error', () => undefined)
}
