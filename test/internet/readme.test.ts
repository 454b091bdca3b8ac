import { expect } from 'chai'
import { once } from 'node:events'
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { BIN, ROOT } from '../helpers/kairos.ts'
import { withInternet, type Host } from './harness/index.ts'

/** @returns the ```sh blocks between two markers of a page */
async function blocksOf(page: string, marker: string): Promise<string[]> {
  const text = await readFile(join(ROOT, page), 'utf8')
  const section = text.split(`<!-- ${marker}:start -->`)[1].split(`<!-- ${marker}:end -->`)[0]
  return [...section.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block]) => block)
}

/** Runs lines of a page on a host. @returns what they printed */
async function type(host: Host, script: string, env: NodeJS.ProcessEnv = {}): Promise<string> {
  const cwd = dirname(host.path)
  const PATH = [join(cwd, 'bin'), dirname(process.execPath), process.env['PATH']].join(':')
  // A node that was started with `&` would keep a pipe open, so the output goes to files.
  const redirected = `exec >"$KAIROS_PATH.out" 2>>"$KAIROS_PATH.log"\n${script}`
  const options = { cwd, env: { ...env, PATH, KAIROS_PATH: host.path }, timeout: 240_000 }
  const [code] = await once(host.spawn(['bash', '-e', '-o', 'pipefail', '-c', redirected], options), 'exit')
  const [stdout, stderr] = await Promise.all(['out', 'log'].map((kind) => readFile(`${host.path}.${kind}`, 'utf8')))
  expect(code, `on ${host.name}:\n${stdout}\n${stderr}`).to.equal(0)
  return stdout
}

describe('README.md across three hosts, two of them hidden', () => {
  it('runs its tour in a cell that the commands of the manual have formed (short)', () =>
    withInternet(async (internet) => {
      const server = await internet.publicHost('server')
      const [desk, laptop] = [await internet.home('desk'), await internet.home('laptop')]
      const bin = join(internet.directory, 'bin')
      await mkdir(bin)
      await mkdir(join(internet.directory, '.kairos/tour'), { recursive: true })
      await cp(join(ROOT, 'README.md'), join(internet.directory, 'README.md'))
      // The real npx takes longer than the command that it starts, and each look at a starting node costs a process.
      // This npx stays alive like the real one, because a node that npm started stops when its parent has gone.
      await writeFile(join(bin, 'npx'), `#!/bin/sh\nshift\nnode "${BIN}" "$@"\nexit $?\n`, { mode: 0o755 })
      await writeFile(join(bin, 'sleep'), '#!/bin/sh\nPATH=${PATH#*:} exec sleep 1\n', { mode: 0o755 })

      const [onServer, onDesk, onLaptop] = await blocksOf('docs/operate/network.md', 'internet')
      const TICKET = /^kairos1\w+$/m.exec(await type(server, onServer))![0]
      await type(desk, onDesk, { TICKET })
      const atLaptop = await type(laptop, onLaptop, { TICKET })
      expect(atLaptop).to.include('server').and.include('desk')

      // The tour goes on at the laptop. Its node `two` is the one on the desk, in the other home.
      const [tour] = await blocksOf('README.md', 'tour')
      const other = `ip netns exec ${desk.id} npx kairos --path "${desk.path}"`
      const rest = tour
        .slice(tour.indexOf('# Query peers'))
        .replaceAll('npx kairos --path "$PWD/.kairos/tour/two"', other)
      expect(rest).to.include(other)
      const lines = (await type(laptop, rest)).trim().split('\n')
      expect(lines).to.include('# Kairos')
      expect(lines.slice(-2)).to.deep.equal(['stopped', 'stopped'])
    }))
})
