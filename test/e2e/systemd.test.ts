import { expect } from 'chai'
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { installFromGit } from '../tools/package/install.ts'
import { commitCheckout } from '../tools/package/source.ts'
import { docker, LABELS, succeeds } from './engine.ts'

/** The systemd of Debian 12 runs with either version of cgroups. */
const SYSTEM = 'kairos-systemd:12'
const PACKAGES = 'systemd,systemd-sysv,libpam-systemd,dbus-user-session,polkitd,libatomic1,libstdc++6'
/** The container may write only to its own cgroup. */
const BOOT = 'cd /sys/fs/cgroup; [ ! -d systemd ] || cd systemd; mount -o remount,bind,rw "$PWD"; exec /sbin/init'
const NVM = '/home/ann/.nvm/versions/node/v24.0.0'
const BIN = 'node_modules/kairos-mesh/node/bin.js'
const SERVER = 'kairos --path /var/lib/kairos'

describe('a node under a real systemd', () => {
  let id: string
  const attempt = (script: string, input = '') => {
    const { status, stdout, stderr } = spawnSync('docker', ['exec', '-i', id, 'sh', '-ec', script], { input })
    return { status, text: `${stdout}${stderr}`.trim() }
  }
  function root(script: string, input = ''): string {
    const { status, text } = attempt(script, input)
    expect(status, `${script}\n${text}`).to.equal(0)
    return text
  }
  /** A login whose shell has a version manager, and a variable that the user's systemd lacks. */
  const ann = (script: string): string =>
    root('runuser -l ann -c "sh -e"', `export PATH=${NVM}/bin:$PATH XDG_CONFIG_HOME=$HOME/dotfiles\n${script}`)
  const awaitBoot = () =>
    eventually('the boot', async () => /^(running|degraded)$/.test(attempt('systemctl is-system-running').text))
  async function reboot(): Promise<void> {
    attempt('systemctl reboot')
    docker('wait', id)
    docker('start', id)
    await awaitBoot()
  }
  const awaitReady = (directory: string) =>
    eventually(
      'the node is ready',
      async () => attempt(`KAIROS_PATH=${directory} node /kairos/bootstrap/ready.js`).status === 0,
    )

  before(async () => {
    if (!succeeds('docker', 'image', 'inspect', SYSTEM)) {
      const make = `mmdebstrap --quiet --variant=essential --include=${PACKAGES} bookworm - | docker import - ${SYSTEM}`
      execFileSync('bash', ['-o', 'pipefail', '-c', make], { stdio: ['ignore', 'ignore', 'inherit'] })
    }
    const flags = ['--label', Object.keys(LABELS)[0]!, '--network', 'none', '--tmpfs', '/run', '-e', 'container=docker']
    const rights = ['--cgroupns', 'private', '--cap-add', 'SYS_ADMIN', '--security-opt', 'apparmor=unconfined']
    id = docker('run', '-d', ...flags, ...rights, SYSTEM, '/bin/sh', '-c', BOOT)
    await awaitBoot()
    const folder = mkdtempSync(join(tmpdir(), 'kairos-systemd-'))
    try {
      const bin = process.env['TEST_BIN'] ?? join(installFromGit(folder, commitCheckout(folder)), BIN)
      docker('cp', join(bin, '../..'), `${id}:/kairos`)
    } finally {
      rmSync(folder, { recursive: true })
    }
    docker('cp', process.execPath, `${id}:/usr/local/bin/node`)
    docker('cp', join(ROOT, 'bootstrap/systemd/kairos.service'), `${id}:/root/`)
    root('chmod -R a+rX /kairos; ln -s /kairos/node/bin.js /usr/local/bin/kairos')
  })
  after(() => id && docker('rm', '-f', '-v', id))

  it('is there after a boot without a login, although its version of Node was removed', async () => {
    root(`useradd -m ann; mkdir -p ${NVM}/bin ${NVM}/lib/node_modules; cp /usr/local/bin/node ${NVM}/bin
      cp -a /kairos ${NVM}/lib/node_modules/kairos-mesh; ln -s ../lib/node_modules/kairos-mesh/node/bin.js ${NVM}/bin/kairos
      chown -R ann /home/ann`)
    expect(ann('kairos up --name desk --profile test')).to.contain('runs as a service').and.not.contain('log out')
    ann('rm -r .nvm')
    await reboot()
    await awaitReady('/home/ann/.local/share/kairos')
    expect(ann('kairos service status')).to.contain('running, pid').and.not.contain('fault')
  })

  it('says why its service would not start, and is mended as it says', () => {
    ann('kairos stop; rm -r .local/share/kairos-service')
    expect(ann('kairos doctor || true')).to.match(/BAD +service: .*no longer exists\n.*kairos service install/)
    expect(ann('kairos service install')).to.contain('running, pid').and.not.contain('fault')
    ann('systemctl --user disable kairos')
    expect(ann('kairos service status')).to.contain('is not enabled')
    ann('kairos service rm')
  })

  it('has its unit linked where a manager looks elsewhere', async () => {
    const more = '[Service]\nEnvironment=XDG_CONFIG_HOME=/home/ann/elsewhere XDG_DATA_HOME=/home/ann/elsewhere\n'
    root('mkdir /etc/systemd/system/user@.service.d; cat >/etc/systemd/system/user@.service.d/more.conf', more)
    await reboot()
    expect(ann('kairos up')).to.contain('runs as a service')
    await reboot()
    await awaitReady('/home/ann/.local/share/kairos')
    expect(ann('kairos service rm; kairos service status')).to.match(/not installed\n.*not running/)
  })

  it('is started by root’s `up` through the machine’s unit, and gets no second one', async () => {
    root(`useradd --system --home-dir /var/lib/kairos kairos; install -d -m 700 -o kairos /var/lib/kairos
      install -m 644 /root/kairos.service /etc/systemd/system; ${SERVER} init --name server --profile test
      systemctl enable kairos; loginctl enable-linger root`)
    const asRoot = (script: string) => attempt('runuser -l root -c sh', script).text
    expect(asRoot(`${SERVER} up`)).to.contain('runs as a service')
    expect(asRoot('kairos up')).to.contain('this machine already has a node in /var/lib/kairos')
    expect(asRoot(`${SERVER} service install`)).to.contain('no service is installed')
    expect(root('find /root -name "kairos-*.service"; systemctl is-active kairos')).to.equal('active')
    await reboot()
    await awaitReady('/var/lib/kairos')
  })
})
