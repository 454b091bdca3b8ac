import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { lockHolder } from '../../../../node/base/storage/lock.ts'
import { launchd } from '../../../../node/base/system/services/launchd.ts'
import type { Service } from '../../../../node/base/system/services/manager.ts'
import { systemd } from '../../../../node/base/system/services/systemd.ts'
import { taskScheduler } from '../../../../node/base/system/services/task-scheduler.ts'
import { keep, supervisorLock } from '../../../../node/ops/admin/supervisor.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { standInManagers } from '../../../helpers/service-managers.ts'
import { needs } from '../../../helpers/systems.ts'
import { until } from '../../../helpers/until.ts'

const ODD = `/home/Zoë O'Neil/100% "a" $b & <c>\\`

describe('a node as a service', () => {
  let home: string
  let service: Service
  beforeEach(async () => {
    home = await mkdtemp(join(tmpdir(), 'kairos-service-'))
    const command = ['/opt/my node', '/opt/bin.js', '--path', ODD]
    service = { suffix: '', command, variables: {}, root: home, log: join(home, 'log'), env: { HOME: home } }
  })
  afterEach(() => rm(home, { recursive: true }))

  it('has a unit in which systemd expands no part of a path', () => {
    expect(systemd({ ...service, variables: { XDG_DATA_HOME: '/5% $x' } }).definition())
      .to.contain(String.raw`"/opt/my node" "/opt/bin.js" "--path" "/home/Zoë O'Neil/100%% \"a\" $$b & <c>\\" "run"`)
      .and.contain('Environment="XDG_DATA_HOME=/5%% $x"\n')
  })

  it('has a property list in which a path stays text', () => {
    expect(launchd(service).definition()).to.contain(`<string>/home/Zoë O'Neil/100% "a" $b &amp; &lt;c&gt;\\</string>`)
  })

  it('has a logon task in UTF-16, without limits of time and battery', () => {
    const command = ['C:\\Zoë & Co\\node.exe', 'bin.js', '--path', 'D:\\100% mine\\']
    const env = { USERNAME: 'Zoë', USERDOMAIN: 'PC' }
    expect(Buffer.from(taskScheduler({ ...service, command, env }).definition()).toString('utf16le'))
      .to.match(/^\uFEFF<\?xml/)
      .and.contain('<UserId>PC\\Zoë</UserId></LogonTrigger>')
      .and.contain('<Command>"C:\\Zoë &amp; Co\\node.exe"</Command>')
      .and.contain('"--path" "D:\\100% mine\\\\" "service" "keep" "--background"')
      .and.contain('<ExecutionTimeLimit>PT0S<')
      .and.contain('<StopIfGoingOnBatteries>false<')
      .and.contain('<DisallowStartIfOnBatteries>false<')
  })

  it('names the computer’s own account where SSH has named a workgroup, and is not throttled by launchd', () => {
    const accounts = [
      { USERDOMAIN: 'WORKGROUP' },
      { USERDOMAIN: 'HOME', SSH_CONNECTION: '' },
      { USERDOMAIN: 'CORP', SSH_CONNECTION: '', USERDNSDOMAIN: 'corp.example' },
    ]
      .map((more) => taskScheduler({ ...service, env: { USERNAME: 'ann', COMPUTERNAME: 'PC', ...more } }).definition())
      .map((task) => /<UserId>(.*?)</.exec(Buffer.from(task).toString('utf16le'))[1])
    expect(accounts).to.eql(['PC\\ann', 'PC\\ann', 'CORP\\ann'])
    expect(launchd(service).definition()).to.contain('<key>ProcessType</key><string>Interactive<')
  })

  it('refuses a path that the Task Scheduler would read as a variable', () => {
    const manager = taskScheduler({ ...service, command: ['C:\\%temp%\\node.exe'], env: { TEMP: 'C:\\t' } })
    expect(() => manager.definition()).to.throw('would replace %TEMP%')
  })

  it('reads its program back from each kind of definition', async () => {
    const command = ['/opt/5% $a & <b>/node', "/opt/Zoë O'Neil\\bin.js", '--path', ODD]
    for (const manager of [systemd, launchd, taskScheduler].map((make) => make({ ...service, command }))) {
      await mkdir(dirname(manager.file), { recursive: true })
      await writeFile(manager.file, manager.definition())
      expect(manager.readProgram(), manager.kind).to.deep.equal(command.slice(0, 2))
    }
  })

  it('says on Windows that it ends with an ssh session', async () => {
    const adviceWith = (env: object) => taskScheduler({ ...service, env: { USERNAME: 'ann', ...env } }).advice()
    expect(await adviceWith({})).to.equal(undefined)
    expect(await adviceWith({ SSH_CONNECTION: '' })).to.contain('stops when you log out')
  })

  it('is loaded anew by launchd at each start, once the earlier one has stopped', async function () {
    needs(this, 'POSIX')
    const { env, calls } = await standInManagers(home)
    await launchd({ ...service, env }).start()
    expect((await calls()).map((call) => call.split(' ')[1])).to.deep.equal([
      'print',
      'bootout',
      'print',
      'print',
      'bootstrap',
    ])
  })

  describe('under systemd', () => {
    before(function () {
      needs(this, 'Linux')
    })
    const ask = (env: NodeJS.ProcessEnv, verb: string) =>
      kairosHere(['--path', join(home, `a "b" 5% ü`), 'service', verb, '--json'], { env })

    inFull.it('is installed, shown and removed, and waits for a node that does not exist yet', async () => {
      const { env, calls } = await standInManagers(home)
      const { stdout, stderr } = await ask(env, 'install')
      const { file, name, installed, running } = JSON.parse(stdout)
      expect([installed, running, existsSync(file)]).to.deep.equal([true, false, true])
      expect(stderr).to.contain('There is no node yet').and.contain('enable-linger')
      const verified = spawnSync('systemd-analyze', ['verify', file], { encoding: 'utf8' })
      expect(verified.stderr ?? '').not.to.contain(name)
      expect(JSON.parse((await ask(env, 'rm')).stdout)).to.deep.equal({ removed: true })
      expect(JSON.parse((await ask(env, 'status')).stdout)).to.include({ installed: false })
      expect(await calls())
        .to.include.members([`systemctl --user enable ${name}`, `systemctl --user disable --now ${name}`])
        .and.not.include(`systemctl --user start ${name}`)
    })

    it('lies in the home directory, whatever the shell says', () => {
      const { file } = systemd({ ...service, env: { HOME: home, XDG_CONFIG_HOME: join(home, 'other') } })
      expect(file).to.equal(join(home, '.config/systemd/user/kairos.service'))
    })

    it('does not linger with an encrypted home, and does not advise the command that has failed', async () => {
      const { env, calls, refuse } = await standInManagers(home)
      const manager = systemd({ ...service, env })
      await mkdir(join(home, '.ecryptfs'))
      await manager.outliveLogin()
      expect(await manager.advice()).to.contain('encrypted')
      expect((await calls()).join()).not.to.contain('enable-linger')
      await rm(join(home, '.ecryptfs'), { recursive: true })
      await refuse('No such device or address')
      await manager.outliveLogin()
      expect(await manager.advice())
        .to.contain('No such device or address')
        .and.not.contain('`loginctl enable-linger')
    })

    inFull.it('says why it would not start', async () => {
      const { env } = await standInManagers(home)
      const { file } = JSON.parse((await ask(env, 'install')).stdout)
      await writeFile(file, systemd(service).definition())
      expect(JSON.parse((await ask(env, 'status')).stdout).fault.message).to.contain('/opt/my node, which no longer')
      await writeFile(join(home, 'bin.js'), 'throw new Error("broken")')
      await writeFile(file, systemd({ ...service, command: [process.execPath, join(home, 'bin.js')] }).definition())
      expect(JSON.parse((await ask(env, 'status')).stdout).fault.message).to.match(/its program fails: .*broken/)
    })

    it('is not installed beside a unit of the machine', async () => {
      const { env } = await standInManagers(home)
      const unit = `Id=kairos.service\nEnvironment=KAIROS_PATH=${home}/node\nUnitFileState=enabled`
      await writeFile(join(home, 'System32/systemctl'), `#!/bin/sh\n[ "$1" != show ] || echo '${unit}'\n`)
      const { code, stderr } = await kairosHere(['--path', join(home, 'node'), 'service', 'install'], { env })
      expect([code, stderr.includes('the machine’s unit kairos.service')]).to.deep.equal([1, true])
      expect(existsSync(join(home, '.config'))).to.equal(false)
    })

    it('neither replaces nor removes a unit that a person has written', async () => {
      const { env } = await standInManagers(home)
      const { file } = JSON.parse((await ask(env, 'install')).stdout)
      await writeFile(file, '[Service]')
      for (const verb of ['install', 'rm']) expect((await ask(env, verb)).code, verb).to.equal(1)
      expect(await readFile(file, 'utf8')).to.equal('[Service]')
    })

    it('leaves no unit behind when systemd refuses, and passes its words on', async () => {
      const { env, refuse } = await standInManagers(home)
      await refuse('Failed to connect to bus')
      const { code, stdout, stderr } = await ask(env, 'install')
      expect(code).to.equal(1)
      expect(stdout + stderr).to.match(/E_SERVICE[^]*Failed to connect to bus/)
      expect(existsSync(JSON.parse((await ask(env, 'status')).stdout).file)).to.equal(false)
    })
  })

  describe('under its supervisor', () => {
    async function kept(script: string, maxLogBytes = 1000) {
      const file = join(home, 'definition')
      await writeFile(file, '')
      const command = [process.execPath, '-e', script]
      const signal = new AbortController().signal
      await keep({ ...service, command, env: process.env }, { file, signal, restartMs: 1, lookMs: 10, maxLogBytes })
    }

    inFull.it('is started again after a crash but not after a final error, and has a bounded log', async () => {
      const mark = JSON.stringify(join(home, 'mark'))
      const script = `console.log('x'.repeat(99)); process.exitCode = fs.existsSync(${mark}) ? 3 : 1; fs.writeFileSync(${mark}, '')`
      await kept(script, 50)
      await until(() => existsSync(`${service.log}.1`))
      expect(await readFile(`${service.log}.1`, 'utf8')).to.match(/exit code 1, and is started again|^x{99}/)
      expect((await stat(service.log)).size).to.be.below(200)
    })

    it('stops in order when the service is removed', async () => {
      const [file, mark] = ['definition', 'mark'].map((name) => JSON.stringify(join(home, name)))
      await kept(`process.on('disconnect', () => fs.writeFileSync(${mark}, 'in order')); fs.rmSync(${file})`)
      expect(await readFile(join(home, 'mark'), 'utf8')).to.equal('in order')
      expect(await lockHolder(supervisorLock(home))).to.equal(undefined)
    })
  })
})
