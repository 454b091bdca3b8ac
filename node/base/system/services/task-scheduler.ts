import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { hostname, tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { runTool, windowsTool } from '../tools.ts'
import { firstTwo, fromXml, order, xmlText, type Manager, type Service } from './manager.ts'

const HINT =
  'run this in a terminal on the desktop of your own account, and check in the Task Scheduler that you may create tasks'

/** The ssh server of Windows ends all processes of a session with it, also detached ones. */
export const ENDS_WITH_SSH = 'A node that was started over ssh stops when you log out.'

/**
 * A task that runs at this user's logon. The Task Scheduler restarts no program that has failed, and it shows a window
 * for as long as a console program runs. So the task only starts `service keep` in the background.
 */
export function taskScheduler(service: Service): Manager {
  const { env, suffix, root, log } = service
  const { USERNAME: user = userInfo().username, USERDOMAIN: named, COMPUTERNAME: computer = hostname() } = env
  // Over SSH the variable may name the workgroup, which has no accounts. An account of a domain has USERDNSDOMAIN too.
  const isLocal = named?.toUpperCase() === 'WORKGROUP' || ('SSH_CONNECTION' in env && !env['USERDNSDOMAIN'])
  const domain = isLocal ? computer : named
  // The tasks of all users share one list of names.
  const name = `Kairos${suffix} (${user})`
  const file = join(root, 'service.xml')
  const schtasks = windowsTool('schtasks', env)
  const isRegistered = async () => (await runTool(schtasks, ['/Query', '/TN', name], env)).isOk
  return {
    kind: 'Task Scheduler',
    name,
    file,
    log,
    definition: () => Buffer.from(`\uFEFF${taskOf(service, domain ? `${domain}\\${user}` : user)}`, 'utf16le'),
    readProgram: () => firstTwo(readFileSync(file, 'utf16le'), /<(?:Command|Arguments)>"(.*?)"/g).map(fromXml),
    register: () => order(schtasks, ['/Create', '/TN', name, '/XML', file, '/F'], env, HINT),
    isRegistered,
    start: async () => void (await keepInBackground(service)),
    async unregister() {
      if (await isRegistered()) await order(schtasks, ['/Delete', '/TN', name, '/F'], env, HINT)
    },
    async advice() {
      const lasting = `run ${kairos('stop')}. Then log on at the desktop, or run \`schtasks /Run /TN "${name}"\` while you are logged on there`
      return 'SSH_CONNECTION' in env ? `${ENDS_WITH_SSH} To keep it running, ${lasting}.` : undefined
    },
  }
}

/** Starts `service keep` without a window, so that it outlives this process and its terminal. */
export async function keepInBackground(
  { command: [node, ...args], env }: Service,
  ...flags: string[]
): Promise<ChildProcess> {
  // Windows cannot remove the working directory of a process, and the node's drive may not be there yet.
  const options = { cwd: tmpdir(), env, detached: true, stdio: 'ignore', windowsHide: true } as const
  const child = spawn(node!, [...args, 'service', 'keep', ...flags], options)
  await once(child, 'spawn')
  child.unref()
  return child
}

/** Quotes an argument so that `CommandLineToArgvW` gives it back. */
const quoted = (word: string): string => `"${word.replaceAll(/(\\*)"/g, '$1$1\\"').replace(/\\+$/, '$&$&')}"`

/** The Task Scheduler replaces `%NAME%` if that variable exists, and it has no way to escape the sign. */
function refuseVariables(word: string, env: NodeJS.ProcessEnv): void {
  const variable = Object.keys(env).find((name) => word.toLowerCase().includes(`%${name.toLowerCase()}%`))
  if (variable !== undefined)
    throw new CodedError('E_SERVICE', `the Task Scheduler would replace %${variable}% in ${word}`, {
      hint: 'rename that directory',
    })
}

function taskOf({ command, env }: Service, user: string): string {
  for (const word of command) refuseVariables(word, env)
  const [node = '', ...args] = [...command, 'service', 'keep', '--background'].map(quoted)
  // The default priority, 7, would also slow down the node's use of the disk.
  return `<?xml version="1.0" encoding="UTF-16"?>
<Task version="1.2" xmlns="http://schemas.microsoft.com/windows/2004/02/mit/task">
  <RegistrationInfo><Description>Kairos, a node of a peer-to-peer mesh</Description></RegistrationInfo>
  <Triggers><LogonTrigger><Enabled>true</Enabled><UserId>${xmlText(user)}</UserId></LogonTrigger></Triggers>
  <Principals>
    <Principal id="Author">
      <UserId>${xmlText(user)}</UserId>
      <LogonType>InteractiveToken</LogonType>
      <RunLevel>LeastPrivilege</RunLevel>
    </Principal>
  </Principals>
  <Settings>
    <MultipleInstancesPolicy>IgnoreNew</MultipleInstancesPolicy>
    <DisallowStartIfOnBatteries>false</DisallowStartIfOnBatteries>
    <StopIfGoingOnBatteries>false</StopIfGoingOnBatteries>
    <ExecutionTimeLimit>PT0S</ExecutionTimeLimit>
    <Priority>5</Priority>
  </Settings>
  <Actions Context="Author">
    <Exec><Command>${xmlText(node)}</Command><Arguments>${xmlText(args.join(' '))}</Arguments></Exec>
  </Actions>
</Task>
`.replaceAll('\n', '\r\n')
}
