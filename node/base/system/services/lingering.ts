// Lingering starts a user's systemd at boot, and keeps it after the logout.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { findExisting, readMounts } from '../mounts.ts'
import { runTool } from '../tools.ts'
import type { Manager } from './manager.ts'

const STOPS = 'The node stops when you log out'
const OWN_UNIT = 'To run it from boot to shutdown, use the unit for the whole machine (docs/operate/deploy.md).'
export const HARMFUL_LINGERING =
  'Your home directory is encrypted, so lingering keeps all your units from starting after a boot. Run `loginctl disable-linger`.'

export function lingering(home: string, env: NodeJS.ProcessEnv): Pick<Manager, 'outliveLogin' | 'advice'> {
  // Without a user, loginctl asks for the caller's session, and a shell of WSL has none.
  const user = `${process.getuid?.()}`
  let refusal = ''
  return {
    async outliveLogin() {
      if (await isLockedAtBoot(home, env)) return
      refusal = (await runTool('loginctl', ['--no-ask-password', 'enable-linger', user], env)).complaint
    },
    async advice() {
      const { stdout } = await runTool('loginctl', ['show-user', user, '--property=Linger'], env)
      const isOn = stdout.includes('Linger=yes')
      if (await isLockedAtBoot(home, env))
        return isOn ? HARMFUL_LINGERING : `${STOPS}, because your home directory is encrypted. ${OWN_UNIT}`
      if (isOn) return undefined
      const why = refusal === '' ? '' : `, because lingering was refused (${refusal})`
      if (refusal !== '' && user === '0') return `${STOPS}${why}. ${OWN_UNIT}`
      return `${STOPS}${why}. To run it from boot to shutdown, run \`sudo loginctl enable-linger ${user}\`.`
    },
  }
}

/** A manager that starts before the home directory is unlocked finds no unit, and does not look again at the login. */
async function isLockedAtBoot(home: string, env: NodeJS.ProcessEnv): Promise<boolean> {
  const type = readMounts().get(findExisting(home))
  if (type !== undefined && (/^(ecryptfs|fuse)/.test(type) || existsSync('/etc/security/pam_mount.conf.xml')))
    return true
  // These are the marks of eCryptfs and systemd-homed, and the attribute is that of fscrypt.
  if (['.ecryptfs', '.identity'].some((mark) => existsSync(join(home, mark)))) return true
  return /^\S*E/.test((await runTool('lsattr', ['-d', findExisting(home)], env)).stdout)
}
