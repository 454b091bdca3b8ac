import { spawn } from 'node:child_process'
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { BIN, cleanEnv, ROOT, type Ended } from './kairos.ts'
import type { Stage } from './processes.ts'

/** @returns the commands of the README's tour */
export async function readTour(): Promise<string> {
  const marked = /<!-- tour:start -->\s*```sh\n([\s\S]*?)```\s*<!-- tour:end -->/
  const script = marked.exec(await readFile(join(ROOT, 'README.md'), 'utf8'))?.[1]
  if (script === undefined)
    throw new Error('README.md has no ```sh block between <!-- tour:start --> and <!-- tour:end -->')
  return script
}

/** `kairos up` starts the ordinary program, so a test of another one must start the tour's nodes itself. */
export function withoutUp(tour: string): string {
  return tour.replace(/^(npx kairos (?:--path \S+ )?)up (.*) --no-service$/gm, (_, kairos: string, rest: string) =>
    [
      `${kairos}${rest.startsWith('--') ? 'init' : 'join'} ${rest}`,
      `${kairos}run &`,
      `until ${kairos}status -q >/dev/null 2>&1; do sleep 0.2; done`,
    ].join('\n'),
  )
}

/**
 * Runs the commands of a page in bash, in a fresh project that has the command `kairos`, the libraries and the README. The
 * first command that fails ends the script. Otherwise it ends when all its background processes have ended.
 *
 * @param bin - the program that the command `kairos` starts
 */
export async function runAsTyped(stage: Stage, script: string, bin = BIN): Promise<Ended> {
  const project = stage.path('project')
  await install(project, bin)
  // The real npx takes as long as the command that it starts.
  const npx = `#!/bin/sh\nname=$1\nshift\nexec "${project}/node_modules/.bin/$name" "$@"\n`
  await writeFile(stage.path('npx'), npx, { mode: 0o755 })
  // Each poll starts a process, so frequent polls would slow down the node that they wait for.
  await writeFile(stage.path('sleep'), '#!/bin/sh\nPATH=${PATH#*:} exec sleep 1\n', { mode: 0o755 })
  const env = cleanEnv({ PATH: [stage.path(), dirname(process.execPath), process.env['PATH']].join(':') })
  // The nodes of `kairos up` are no children of the script, so they would outlive one that fails.
  const stopAll = `find "${project}" -name service.lock | while read -r lock; do npx kairos --path "\${lock%/*}" stop; done`
  const whole = `trap '[ $? = 0 ] || { ${stopAll}; } >&2' EXIT\n${script}\nwait`
  const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', whole], { cwd: project, env, detached: true })
  child.stdin.end()
  return stage.watch(child).end
}

async function install(project: string, program: string): Promise<void> {
  const [bin, library] = [join(project, 'node_modules', '.bin'), join(project, 'node_modules', 'kairos-mesh')]
  await mkdir(bin, { recursive: true })
  await mkdir(library)
  await cp(join(ROOT, 'README.md'), join(project, 'README.md'))
  await writeFile(join(project, 'package.json'), '{"private":true}')
  await symlink(program, join(bin, 'kairos'))
  const client = pathToFileURL(join(ROOT, 'node/app/library/client-node.ts'))
  await writeFile(
    join(library, 'package.json'),
    '{"type":"module","exports":{".":"./index.js","./client":"./client.js"}}',
  )
  await writeFile(join(library, 'index.js'), `export * from '${pathToFileURL(join(ROOT, 'node/index.ts')).href}'\n`)
  await symlink(join(ROOT, 'node_modules', 'it-pipe'), join(project, 'node_modules', 'it-pipe'), 'junction')
  await writeFile(join(library, 'client.js'), `export * from '${client.href}'\n`)
}
