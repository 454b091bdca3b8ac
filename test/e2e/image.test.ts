import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { LABELS, TODAY } from './engine.ts'

/** As in docker-compose.yml. A read-only container has no writable `/tmp`. */
const CONFINED = ['--read-only', '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges:true']
const RUN = ['run', '--label', Object.keys(LABELS)[0]!, '--network', 'none', ...CONFINED]

function docker(args: string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync('docker', args, { input, encoding: 'utf8', maxBuffer: 2 ** 28 })
  expect(status, `${stdout.slice(-20_000)}\n${stderr}`).to.equal(0)
  return stdout.trim()
}

describe('the image', () => {
  it('runs every verb in a read-only container', () => {
    // The packages of the tests lie above the program, which therefore finds its own first.
    const packages = `${realpathSync(join(ROOT, 'node_modules'))}:/node_modules:ro`
    // The image holds neither the tests nor the maker of releases that they use.
    const folders = ['test', 'bootstrap/release'].flatMap((name) => ['-v', `${join(ROOT, name)}:/kairos/${name}:ro`])
    const mounts = ['-w', '/kairos', ...folders, '-v', packages]
    const mocha = ['/node_modules/mocha/bin/mocha.js', '--no-package', '--timeout', '240000', '--reporter', 'dot']
    const start = ['--rm', ...mounts, '-e', 'TEST_BIN=/usr/local/bin/kairos', '--entrypoint', 'node', TODAY]
    expect(docker([...RUN, ...start, ...mocha, '/kairos/test/integration/app/verbs.test.ts'])).to.match(/\d{3} passing/)
  })

  describe('with a node in 512 MiB', () => {
    let id: string
    const sh = (script: string, input = ''): string => docker(['exec', '-i', id, 'sh', '-c', script], input)

    before(async () => {
      const script = 'kairos init --name one --profile test -q && exec kairos run'
      const limits = ['--memory', '512m', '--memory-swap', '512m', '--pids-limit', '100']
      id = docker([...RUN, '-d', ...limits, '--entrypoint', 'sh', TODAY, '-c', script])
      await eventually('the node leads', () => spawnSync('docker', ['exec', id, 'kairos', 'name', 'ls']).status === 0)
    })
    after(() => docker(['rm', '-f', '-v', id]))

    it('reads pipes without a temporary directory', () => {
      expect(sh('kairos backup -o - | kairos --path /data/copy restore - --try')).to.match(/^peer: /m)
      expect(sh('echo piped | kairos add /dev/stdin /proc/version')).to.match(/added \w+ +version/)
      expect(sh('ls -A /data')).not.to.include('.kairos-')
    })

    it('runs a job of 231 MiB beside 256 agents, and the kernel kills nothing', () => {
      sh('cat > agent.js', 'export default { add: (n, me) => (me.state.n = n) }')
      sh(
        'cat > job.js',
        'export default () => Array.from({ length: 231 }, () => new Uint8Array(2 ** 20).fill(1)).length',
      )
      sh('kairos collective start all agent.js --count 256')
      for (const round of [1, 2]) {
        expect(sh(`kairos collective ask all add ${round} --vote majority 2>&1`)).to.include('256 of 256')
        expect(sh(`kairos job run job.js --env ROUND=${round}`)).to.equal('231')
      }
      const events = sh('cd /sys/fs/cgroup; cat memory.events || cat memory/memory.oom_control')
      expect(events).to.match(/^oom_kill 0$/m)
      expect(sh('cat /proc/[0-9]*/oom_score_adj; true').match(/^1000$/gm)).to.have.length(2)
    })

    it('offers a job no more than the container leaves', () => {
      sh('cat > small.js', 'export default () => 1')
      expect(sh('kairos job plan small.js --memory 400MiB 2>&1; true')).to.include('at most 280 MiB')
    })
  })
})
