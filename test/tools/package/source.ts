import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fail, must, npm, ROOT, say } from './tools.ts'

const COMMITTER = ['-c', 'user.name=check', '-c', 'user.email=check@localhost', '-c', 'commit.gpgsign=false']

/** @returns a repository whose one commit is the checkout as it is now, uncommitted changes included */
export function commitCheckout(folder: string): string {
  const repository = join(folder, 'source')
  const git = (...args: string[]) =>
    must(spawnSync('git', ['--git-dir', join(repository, '.git'), '--work-tree', ROOT, ...COMMITTER, ...args]))
  must(spawnSync('git', ['init', '--quiet', repository]))
  git('add', '--all')
  git('commit', '--quiet', '--no-verify', '--message', 'as it is')
  return repository
}

/** `npm ci` accepts the lock file, and `npm install` has nothing to change in it. Nothing is downloaded for that. */
export function checkLock(folder: string): void {
  const copy = join(folder, 'lock')
  mkdirSync(copy)
  for (const name of ['package.json', 'package-lock.json']) cpSync(join(ROOT, name), join(copy, name))
  must(npm(copy, ['ci', '--dry-run', '--ignore-scripts', '--no-audit', '--no-fund']))
  must(npm(copy, ['install', '--package-lock-only', '--ignore-scripts', '--no-audit', '--no-fund']))
  const [before, after] = [ROOT, copy].map((place) => readFileSync(join(place, 'package-lock.json'), 'utf8'))
  if (before !== after) fail('npm install changes package-lock.json: run it, and commit the file')
  say('package-lock.json is what npm ci and npm install expect')
}
