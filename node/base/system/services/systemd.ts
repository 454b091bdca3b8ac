import { existsSync, readFileSync } from 'node:fs'
import { isAbsolute, join, resolve } from 'node:path'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ALLOCATOR_ENV } from '../../host/allocator.ts'
import { findHome } from '../names.ts'
import { runTool } from '../tools.ts'
import { lingering } from './lingering.ts'
import { FINAL_EXIT_CODES, firstTwo, order, type Manager, type Service } from './manager.ts'

const MARK = `# Written by ${kairos('service install')}`
const HINT =
  'log in as the user of the node, not through su or sudo; docs/operate/deploy.md has a unit for the whole machine'

/** A unit of the user's own systemd. */
export function systemd(service: Service): Manager {
  const { env, suffix } = service
  const name = `kairos${suffix}.service`
  const home = findHome(env) ?? '/nonexistent'
  // The manager starts before any shell, and seldom has the shell's variable. A unit that lies there already stays there.
  const files = [resolve(home, '.config'), env['XDG_CONFIG_HOME'] ?? '']
    .filter(isAbsolute)
    .map((base) => join(base, 'systemd', 'user', name))
  const file = files.find(existsSync) ?? files[0]!
  const systemctl = (...args: string[]) => order('systemctl', ['--user', ...args], env, HINT)
  return {
    kind: 'systemd',
    name,
    file,
    log: `journalctl --user --unit ${name}`,
    definition() {
      refuseForeign(file)
      return unitOf(service)
    },
    readProgram() {
      const [, words = ''] = /^ExecStart=.*\$@\\"" (.*)$/m.exec(readFileSync(file, 'utf8')) ?? []
      return firstTwo(words, /"((?:\\.|[^"])*)"/g).map((word) => word.replaceAll(/\\(.)|([%$])\2/g, '$1$2'))
    },
    async register() {
      await systemctl('daemon-reload')
      // A manager that looks elsewhere knows no such name. It links a unit that is given by its path.
      await systemctl('enable', name).catch(() => systemctl('enable', file))
    },
    isRegistered: async () => (await runTool('systemctl', ['--user', 'is-enabled', name], env)).isOk,
    start: () => systemctl('start', name),
    async unregister() {
      refuseForeign(file)
      if (existsSync(file)) await systemctl('disable', '--now', name)
    },
    async findObstacle() {
      const { isOk } = await runTool('systemctl', ['--user', 'show-environment'], env)
      return isOk ? undefined : 'no service manager runs for this user'
    },
    async isActive() {
      const state = (await runTool('systemctl', ['--user', 'is-active', name], env)).stdout.trim()
      return state === '' ? undefined : !['inactive', 'failed', 'unknown'].includes(state)
    },
    stop: () => systemctl('stop', name),
    ...lingering(home, env),
  }
}

/** A unit of the whole machine, such as `bootstrap/systemd/kairos.service`. */
export interface MachineUnit {
  name: string
  /** The directory of its node, unless that is the default one of its user. */
  root: string | undefined
  user: string
}

/** Lists the machine's units whose names begin with `kairos`, and that run or are enabled. */
export async function listMachineUnits(env: NodeJS.ProcessEnv): Promise<MachineUnit[]> {
  const wanted = '--property=Id,User,Environment,ExecStart,UnitFileState,ActiveState'
  const { stdout } = await runTool('systemctl', ['show', wanted, 'kairos.service', 'kairos*.service'], env)
  return stdout
    .split('\n\n')
    .filter((unit) => /^(UnitFileState=enabled|ActiveState=activ)/m.test(unit))
    .map((unit) => ({
      name: /^Id=(.*)/m.exec(unit)?.[1] ?? 'kairos.service',
      root: (/--path[ =](\S+)/.exec(unit) ?? /"KAIROS_PATH=(.*?)"/.exec(unit) ?? /KAIROS_PATH=(\S+)/.exec(unit))?.[1],
      user: /^User=(.+)/m.exec(unit)?.[1] ?? 'root',
    }))
}

/** A person may have written a unit of the same name. */
function refuseForeign(file: string): void {
  // oxlint-disable-next-line kairos/no-english-match -- this mark is part of the file format
  if (existsSync(file) && !readFileSync(file, 'utf8').startsWith(MARK))
    throw new CodedError('E_SERVICE', `${file} was not written by kairos, so it is left as it is`, {
      hint: 'manage that unit with systemctl --user, or disable it and move its file away',
    })
}

const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`

function unitOf({ command, variables }: Service): string {
  // systemd refuses a program whose path has a quote, but it takes any argument. The shell only passes them on.
  const words = ['/bin/sh', '-c', 'exec "$0" "$@"', ...command, 'run', '--wait']
  return `${MARK}, which replaces this file. Use \`systemctl --user edit\` for changes.
[Unit]
Description=Kairos, a node of a peer-to-peer mesh

[Service]
${[
  ...Object.entries({ ...ALLOCATOR_ENV, ...variables }).map(
    ([name, value]) => `Environment=${quoted(`${name}=${value}`)}`,
  ),
  `ExecStart=${words.map((word) => quoted(word).replaceAll('$', () => '$$')).join(' ')}`,
].join('\n')}
SyslogIdentifier=kairos
Restart=on-failure
RestartPreventExitStatus=${FINAL_EXIT_CODES.join(' ')}
RestartSec=5
TimeoutStopSec=30
KillMode=mixed
OOMPolicy=continue

[Install]
WantedBy=default.target
`
}
