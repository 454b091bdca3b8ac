import type { Command } from 'commander'
import type { Io } from './io.ts'

/**
 * For verbs that look at a node: with `--peer`, another node answers every route that the verb calls.
 *
 * @param topic - the topic of `kairos query` that stands in if that node refuses. It gets the verb's arguments.
 */
export function peerFlag(command: Command, io: Io, topic?: string): Command {
  return command
    .option('--peer <node>', 'look at another node of the cell (name or peer id)')
    .on('option:peer', (name: string) => (io.peer = { name, topic, command }))
}

/** Returns the command line of the query that stands in for a refused `--peer`, with the same global flags. */
export function queryInstead({ peer, flags }: Io, code: string): string[] | undefined {
  if (peer?.topic === undefined || (code !== 'E_FORBIDDEN' && code !== 'E_MEMBER_OUTDATED')) return undefined
  const kept = (['json', 'quiet', 'api', 'token', 'path', 'timeout'] as const).flatMap((name) =>
    flags[name] === undefined ? [] : flags[name] === true ? `--${name}` : `--${name}=${flags[name]}`,
  )
  return ['query', peer.topic, ...peer.command.args, `--peer=${peer.name}`, ...kept]
}
