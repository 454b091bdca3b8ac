import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../helpers/processes.ts'

/** Everything that would contact another machine is off before the first start. */
const OPTIONS = {
  globalAnnounceEnabled: false,
  localAnnounceEnabled: false,
  relaysEnabled: false,
  natEnabled: false,
  stunKeepaliveStartS: 0,
  urAccepted: -1,
  crashReportingEnabled: false,
  autoUpgradeIntervalH: 0,
  startBrowser: false,
  setLowPriority: false,
  reconnectionIntervalS: 5,
}

/** Syncthing 1 has other commands, and counts as missing. */
export function syncthingVersion(): string | undefined {
  try {
    return /v(?!1\.)[\d.]+/.exec(execFileSync('syncthing', ['--version'], { encoding: 'utf8' }))?.[0]
  } catch {
    return undefined
  }
}

/** Starts two Syncthings that share a folder. It must run where there is only loopback, which also ends them. */
export async function twoSyncthings(root: string) {
  const sides = [0, 1].map((side) => {
    const [home, directory] = [join(root, `syncthing-${side}`), join(root, `syncthing-files-${side}`)]
    mkdirSync(join(directory, '.stfolder'), { recursive: true })
    execFileSync('syncthing', ['generate', `--home=${home}`, '--no-port-probing'], {
      stdio: 'ignore',
    })
    const id = execFileSync('syncthing', ['device-id', `--home=${home}`], { encoding: 'utf8' }).trim()
    return { home, directory, id, address: `tcp://127.0.0.1:${22_000 + side}`, gui: `127.0.0.1:${8384 + side}` }
  })
  const children = sides.map(({ home, directory, address, gui }) => {
    const options = Object.entries({ ...OPTIONS, listenAddress: address }).map(
      ([key, value]) => `<${key}>${value}</${key}>`,
    )
    const config = `<configuration version="36">
      <folder id="f" path="${directory}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="false">
        ${sides.map(({ id }) => `<device id="${id}"/>`).join('')}
      </folder>
      ${sides.map((side) => `<device id="${side.id}"><address>${side.address}</address></device>`).join('')}
      <gui enabled="true" tls="false"><address>${gui}</address><apikey>bench</apikey></gui>
      <options>${options.join('')}</options>
    </configuration>`
    writeFileSync(join(home, 'config.xml'), config)
    return spawn('syncthing', ['serve', `--home=${home}`, '--no-browser', '--no-restart', '--no-upgrade'], {
      stdio: 'ignore',
    })
  })
  const ask = (path: string, method = 'GET') =>
    fetch(`http://${sides[0]!.gui}/rest/${path}`, { method, headers: { 'x-api-key': 'bench' } }).then((answer) =>
      answer.text(),
    )
  await eventually('a connection', async () =>
    /"connected": true/.test(await ask('system/connections').catch(() => '')),
  )
  return {
    from: sides[0]!.directory,
    to: sides[1]!.directory,
    /** Its watcher would wait for ten seconds, so it is told to scan. */
    notify: () => ask('db/scan?folder=f', 'POST'),
    stop: async () => children.forEach((child) => child.kill()),
  }
}
