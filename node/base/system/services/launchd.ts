import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { findHome } from '../names.ts'
import { LOCAL_NETWORK } from '../system.ts'
import { runTool } from '../tools.ts'
import { firstTwo, fromXml, order, xmlText, type Manager, type Service } from './manager.ts'

const [EXIT_TIMEOUT_S, POLL_MS] = [30, 100]
const HINT = 'log in at the screen of this Mac, and allow the item under General > Login Items in the System Settings'

/** A LaunchAgent. launchd loads every file in that directory at login. */
export function launchd(service: Service): Manager {
  const { env, suffix, log } = service
  const name = `org.kairos-mesh.node${suffix}`
  const domain = `gui/${process.getuid?.()}`
  const file = join(findHome(env) ?? '/var/empty', 'Library', 'LaunchAgents', `${name}.plist`)
  const launchctl = (...args: string[]) => order('launchctl', args, env, HINT)
  const isLoaded = async () => (await runTool('launchctl', ['print', `${domain}/${name}`], env)).isOk
  async function unload(): Promise<void> {
    if (!(await isLoaded())) return
    await launchctl('bootout', `${domain}/${name}`)
    // `bootout` returns while the node is still stopping, and launchd refuses to load the agent until that has ended.
    for (const endsAt = performance.now() + (EXIT_TIMEOUT_S + 5) * 1000; await isLoaded(); await sleep(POLL_MS))
      if (performance.now() > endsAt)
        throw new CodedError('E_TIMEOUT', `launchd is still stopping ${name}`, {
          hint: 'run the command again in a minute',
        })
  }
  return {
    kind: 'launchd',
    name,
    file,
    log,
    definition: () => plistOf(name, service),
    readProgram: () => firstTwo(readFileSync(file, 'utf8'), /^ +<string>(.*)<\/string>$/gm).map(fromXml),
    register: () => launchctl('enable', `${domain}/${name}`),
    async isRegistered() {
      const { stdout } = await runTool('launchctl', ['print-disabled', domain], env)
      return !['true', 'disabled'].some((word) => stdout.includes(`"${name}" => ${word}`))
    },
    async start() {
      // launchd reads the file only when it loads the agent.
      await unload()
      await launchctl('bootstrap', domain, file)
    },
    unregister: unload,
    async findObstacle() {
      const { isOk } = await runTool('launchctl', ['print', domain], env)
      return isOk ? undefined : 'this user is not logged in at the screen of this Mac'
    },
    advice: async () => LOCAL_NETWORK,
  }
}

/** Without the type Interactive, launchd would throttle the node's use of the processor and the disk. */
function plistOf(name: string, { command, variables }: Service): string {
  const text = (value: string): string => `<string>${xmlText(value)}</string>`
  const pairs = Object.entries(variables).map(([key, value]) => `<key>${key}</key>${text(value)}`)
  return `<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>${text(name)}
  <key>ProgramArguments</key>
  <array>
    ${[...command, 'service', 'keep'].map(text).join('\n    ')}
  </array>
  <key>EnvironmentVariables</key><dict>${pairs.join('')}</dict>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
  <key>ProcessType</key><string>Interactive</string>
  <key>ExitTimeOut</key><integer>${EXIT_TIMEOUT_S}</integer>
</dict>
</plist>
`
}
