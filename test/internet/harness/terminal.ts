import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { ended } from '../../helpers/kairos.ts'
import type { Host } from './host.ts'

/** It runs the command of the unit that `kairos up` has written, so no test touches the machine's own systemd. */
const SYSTEMCTL = String.raw`#!/bin/sh
is_active() { kill -0 "$(cat "$HOME/unit.pid" 2>/dev/null)" 2>/dev/null; }
case $2 in
  start)
    line=$(sed -n 's/\$\$/\\$/g; s/^ExecStart=//p' "$HOME/.config/systemd/user/$3")
    env -u npm_command setsid sh -c "echo \$\$ >\"\$HOME/unit.pid\"; $line; rm \"\$HOME/unit.pid\"" </dev/null >>"$HOME/journal" 2>&1 &
    until is_active; do sleep 0.05; done ;;
  is-active) if is_active; then echo active; else echo inactive; fi ;;
  stop) is_active && kill -- -"$(cat "$HOME/unit.pid")"; rm -f "$HOME/unit.pid" ;;
esac
exit 0
`

/** A person's shell on a host: it has the host's name, a home of its own, and a pseudo-terminal. */
export class Terminal {
  readonly home: string
  readonly #host: Host

  private constructor(host: Host) {
    this.#host = host
    this.home = host.path
  }

  /** @param program - the file that the command `kairos` stands for */
  static async open(host: Host, program: string): Promise<Terminal> {
    const bin = join(host.path, 'bin')
    await mkdir(bin, { recursive: true })
    await symlink(program, join(bin, 'kairos'))
    await writeFile(join(bin, 'systemctl'), SYSTEMCTL, { mode: 0o755 })
    await writeFile(join(bin, 'loginctl'), '#!/bin/sh\necho Linger=yes\n', { mode: 0o755 })
    return new Terminal(host)
  }

  /** @returns the exit code of a line of shell, and the text that it leaves on the screen */
  async type(line: string): Promise<{ code: number | null; screen: string }> {
    const env = {
      HOME: this.home,
      PATH: [join(this.home, 'bin'), dirname(process.execPath), process.env['PATH']].join(':'),
      NODE_COMPILE_CACHE: join(dirname(this.home), 'compile-cache'),
      SHELL: '/bin/sh',
      LINE: `stty cols 100 rows 50; ${line}`,
    }
    const script = `hostname ${this.#host.name} && exec script --quiet --return --command "$LINE" /dev/null`
    const child = this.#host.spawn(['unshare', '--uts', 'sh', '-c', script], { cwd: this.home, env, timeout: 240_000 })
    // Its input stays open, as a keyboard does.
    const { code, stdout, stderr } = await ended(child)
    const lines = (stdout + stderr)
      .split(/\r?\n/)
      .map((written) => stripVTControlCharacters(written.split('\r').at(-1)!))
    return { code, screen: lines.join('\n').trimEnd() }
  }
}
