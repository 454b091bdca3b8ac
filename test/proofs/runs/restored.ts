// The real `Participant` and `LostEntries`. The engines behind them are replaced by their rules for a vote.
import { LostEntries } from '../../../consensus/raft/lost-entries.ts'
import { MESSAGE } from '../../../wasm/raft/messages.ts'
import { validatorOn } from '../../helpers/chain/restored-validator.ts'

/** The fields type, term, index and commit of a Raft message. */
const messageOf = (type, index, commit) => ({
  from: 2,
  bytes: Uint8Array.of(8, type, 0x20, 1, 0x30, index, 0x40, commit),
})

class Node {
  disk = { epochs: 0, wal: 0, last: 0 }
  copy = { ...this.disk }
  validator = validatorOn(this.disk)
  lost = new LostEntries()
  certified = []
  voted = 0
  acknowledged = 0
  isReleased = true
  hasHeard = true

  constructor(dice, note) {
    this.dice = dice
    this.note = (step, ...args) => {
      const view = Number(this.validator.isVoting()) + 2 * Number(this.lost.areMissing(this.status))
      note(step, args, view + 4 * this.disk.wal)
    }
  }

  get status() {
    return { lastIndex: this.disk.last, commit: this.disk.last, term: 1, leader: 2 }
  }

  restore() {
    Object.assign(this.disk, this.copy)
    Object.assign(this, {
      validator: validatorOn(this.disk),
      lost: new LostEntries(),
      isReleased: false,
      hasHeard: false,
    })
    this.note('restore')
  }

  async validate() {
    const { dice, disk, certified, validator } = this
    if (validator.isVoting() && disk.wal <= disk.epochs && dice.chance(0.8)) {
      disk.wal = disk.epochs + 1
      this.voted = Math.max(this.voted, disk.wal)
      this.note('vote')
    } else if (disk.epochs < certified.length && dice.chance(0.9)) {
      await validator.fetch(certified[disk.epochs])
      this.note('fetch')
    } else if (!this.isReleased && disk.epochs === certified.length) {
      this.isReleased = true
      await validator.release()
      this.note('release')
    } else {
      certified.push(this.voted === certified.length + 1 && dice.chance(0.7))
      this.note('decide', Number(certified.at(-1)))
    }
  }

  follow() {
    const { dice, disk, lost } = this
    if (dice.chance(0.3)) {
      this.acknowledged = Math.max(this.acknowledged, ++disk.last)
      this.note('replicate')
    } else if (!this.hasHeard || dice.chance(0.2)) {
      this.hasHeard = true
      lost.admit(messageOf(MESSAGE.heartbeat, 0, this.acknowledged), this.status)
      this.note('heartbeat')
    } else {
      const index = dice.whole(0, this.acknowledged)
      const isAdmitted = lost.admit(messageOf(MESSAGE.requestVote, index, 0), this.status) !== undefined
      this.note('requestVote', index, Number(isAdmitted && index >= disk.last))
    }
  }
}

export default async function run(dice, note) {
  const node = new Node(dice, note)
  await node.validator.release()
  const [backUpAt, restoreAt] = [dice.whole(0, 10), dice.whole(11, 35)]
  for (let count = 0; count < 70; count++) {
    if (count === backUpAt) {
      node.copy = { ...node.disk }
      node.note('backUp')
    } else if (count === restoreAt) node.restore()
    else if (dice.chance(0.6)) await node.validate()
    else node.follow()
  }
}
