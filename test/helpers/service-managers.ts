import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'

const STAND_IN = `#!/bin/sh
echo "\${0##*/} $*" >>"$HOME/calls"
[ ! -e "$HOME/refusal" ] || { cat "$HOME/refusal" >&2; exit 1; }
# launchd still lists an agent for a moment after its bootout.
case "\${0##*/} $1" in
  'launchctl bootout') touch "$HOME/stopping" "$HOME/unloaded" ;;
  'launchctl bootstrap') [ ! -e "$HOME/stopping" ] && rm -f "$HOME/unloaded" ;;
  'launchctl print') case $2 in */*/*) rm "$HOME/stopping" 2>/dev/null || [ ! -e "$HOME/unloaded" ] ;; esac ;;
esac
`

/** Makes a home directory with stand-ins for the service managers, so that no test touches those of the machine. */
export async function standInManagers(home: string) {
  const programs = join(home, 'System32')
  await mkdir(programs, { recursive: true })
  for (const name of ['systemctl', 'loginctl', 'launchctl', 'schtasks.exe'])
    await writeFile(join(programs, name), STAND_IN, { mode: 0o755 })
  const PATH = [programs, process.env['PATH']].join(delimiter)
  return {
    env: { PATH, HOME: home, SystemRoot: home, XDG_CONFIG_HOME: join(home, '.config') },
    calls: async () => (await readFile(join(home, 'calls'), 'utf8')).trim().split('\n'),
    refuse: (text: string) => writeFile(join(home, 'refusal'), text),
  }
}
