import { existsSync, readFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { isAbsolute, join } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { ALLOCATOR_ENV } from '../../host/allocator.ts'
import { runTool } from '../tools.ts'
import { FINAL_EXIT_CODES, order, type Manager, type Service } from './manager.ts'

const MARK = '# Written by `kairos service install`'
const HINT =
  'log in as the user of the node, not through su or sudo; docs/operate/deploy.md has a unit for the whole machine'

/** A unit of the user's own systemd. */
export function systemd(service: Service): Manager {
  const { env, suffix } = service
  const name = `kairos${suffix}.service`
  const { XDG_CONFIG_HOME = '', HOME = homedir() } = env
  const file = join(isAbsolute(XDG_CONFIG_HOME) ? XDG_CONFIG_HOME : join(HOME, '.config'), 'systemd', 'user', name)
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
    async register() {
      await systemctl('daemon-reload')
      await systemctl('enable', name)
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
    outliveLogin: async () => void (await runTool('loginctl', ['--no-ask-password', 'enable-linger'], env)),
    async advice() {
      const { stdout } = await runTool('loginctl', ['show-user', `${process.getuid?.()}`, '--property=Linger'], env)
      if (stdout.includes('Linger=yes')) return undefined
      return 'The node stops when you log out. To run it from boot to shutdown, run `loginctl enable-linger`.'
    },
  }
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
