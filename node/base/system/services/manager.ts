import { CodedError } from '../../../../protocols/shared/errors.ts'
import { runTool } from '../tools.ts'

/** A node as a service of the user who asks. */
export interface Service {
  /** The suffix tells the services of several nodes apart. It is empty for the node in the default directory. */
  suffix: string
  /** The command that starts `kairos` for this node, up to the verb. */
  command: string[]
  /** The variables that the command needs to find the node's directory. */
  variables: Record<string, string>
  root: string
  /** The file to which `service keep` writes the node's log. */
  log: string
  /** The environment of the user. */
  env: NodeJS.ProcessEnv
}

/** One service in one service manager. */
export interface Manager {
  kind: 'systemd' | 'launchd' | 'Task Scheduler'
  name: string
  /** The file that defines the service. */
  file: string
  /** Where a person reads the node's log: a file or a command. */
  log: string
  /** @throws {CodedError} E_SERVICE for a path that the manager would read as another one */
  definition(): string | Uint8Array
  /** Reads the first two words of the command, Node and the program, back from the file. */
  readProgram(): string[]
  /** Has the service start at each login. The caller has written the file. */
  register(): Promise<void>
  isRegistered(): Promise<boolean>
  start(): Promise<void>
  /** Undoes `register` and `start`. The caller removes the file afterwards. */
  unregister(): Promise<void>
  /** @returns why this session can have no service, as in a container; it completes "because …" */
  findObstacle?(): Promise<string | undefined>
  /** Only a manager that runs the node without `service keep` has these two. Undefined means that it does not say. */
  isActive?(): Promise<boolean | undefined>
  stop?(): Promise<void>
  /** Asks the system to run the service while its user is not logged in. A refusal shows in `advice`. */
  outliveLogin?(): Promise<void>
  /** @returns what else the user must do to keep the node running */
  advice?(): Promise<string | undefined>
}

/** These exit codes are not helped by a restart: bad input, refused, disk error, not allowed, and wrong usage. */
export const FINAL_EXIT_CODES: readonly number[] = [3, 4, 6, 8, 128]

/** @throws {CodedError} E_SERVICE with the words of the service manager */
export async function order(program: string, args: string[], env: NodeJS.ProcessEnv, hint: string): Promise<void> {
  const { isOk, complaint } = await runTool(program, args, env)
  if (!isOk) throw new CodedError('E_SERVICE', `${[program, ...args].join(' ')} failed: ${complaint}`, { hint })
}

export function fromXml(text: string): string {
  return text.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&')
}

/** Returns the first group of the first two matches. */
export const firstTwo = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].slice(0, 2).map(([, word]) => word!)

export function xmlText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
}
