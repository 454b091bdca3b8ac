const b = (text) => Buffer.from(text, 'latin1')
/** Go sorts up to twelve elements stably, so with these few keys etcd's order of ties is defined. */
const KEYS = ['\0', 'a', 'a\0', 'a/1', 'a/2', 'a0', 'b', 'b !', 'b~', '\xff', '\xff\xff'].map(b)
const LEASES = ['0000000000000001', '0000000000000002', '7fffffffffffffff', '8000000000000001']

/** Makes random requests from a seed. `revision` and `compacted` follow the store, so that most revisions are valid. */
export class Operations {
  revision = 1
  compacted = 0
  #state: number

  constructor(seed: number) {
    this.#state = seed
  }

  below(limit: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((this.#state / 2 ** 32) * limit)
  }

  next(): [method: string, request: object] {
    const lease = () => ({ id: this.#pick([...LEASES, '']) })
    const choices = [
      [25, () => ['Put', this.#put()]],
      [25, () => ['Range', this.#range(true)]],
      [6, () => ['DeleteRange', this.#delete()]],
      [28, () => ['Txn', this.#txn(0)]],
      [2, () => ['Compact', { revision: this.#revision() }]],
      [
        7,
        () => ['LeaseGrant', { id: this.#pick(LEASES), ttl: this.#oneIn(10) ? 9_000_000_001 : 5000 + this.below(9) }],
      ],
      [2, () => ['LeaseRevoke', lease()]],
      [2, () => ['LeaseKeepAlive', lease()]],
      [2, () => ['LeaseTimeToLive', { ...lease(), keys: this.#oneIn(2) }]],
      [1, () => ['LeaseLeases', {}]],
    ]
    let draw = this.below(100)
    return choices.find(([weight]) => (draw -= weight) < 0)[1]()
  }

  watch(): object {
    // At the compaction revision itself, etcd 3.4 loses deletions and previous values.
    const start = this.#oneIn(2) ? 0 : this.#revision()
    return {
      ...this.#keys(),
      startRevision: start > 0 && start === this.compacted ? start + 1 : Math.max(0, start),
      prevKv: this.#oneIn(2),
      filters: ['noPut', 'noDelete'].filter(() => this.#oneIn(5)),
      watchId: start === 0 && this.#oneIn(3) ? this.#pick(['03', '64']) : '',
    }
  }

  #oneIn(count: number): boolean {
    return this.below(count) === 0
  }

  #pick(choices) {
    return choices[this.below(choices.length)]
  }

  #revision(): number {
    return this.#oneIn(12) ? this.#pick([-1, 1, this.revision + 1]) : Math.max(1, this.revision - this.below(20))
  }

  #key() {
    return this.#oneIn(150) ? b('') : this.#pick(KEYS)
  }

  #keys() {
    const kind = this.below(4)
    if (kind < 2) return { key: this.#key() }
    return kind === 2
      ? { key: this.#key(), rangeEnd: this.#pick(KEYS) }
      : { key: this.#pick(KEYS.slice(0, 5)), rangeEnd: b('\0') }
  }

  #value() {
    return this.#oneIn(20)
      ? Buffer.alloc(this.#pick([513, 5000, 70_000]), this.below(3))
      : b(this.#pick(['', 'x', 'y', '\xfe']))
  }

  #put(mayKeep = true) {
    const [ignoreValue, ignoreLease] = [mayKeep && this.#oneIn(10), mayKeep && this.#oneIn(10)]
    return {
      key: this.#key(),
      value: ignoreValue && !this.#oneIn(5) ? b('') : this.#value(),
      lease: this.#oneIn(5) ? this.#pick(LEASES) : '',
      prevKv: this.#oneIn(2),
      ignoreValue,
      ignoreLease,
    }
  }

  #delete() {
    return { ...(this.#oneIn(2) ? { key: this.#key() } : this.#keys()), prevKv: this.#oneIn(2) }
  }

  #range(mayBePast: boolean) {
    const bound = () => (this.#oneIn(10) ? this.#revision() : 0)
    return {
      ...this.#keys(),
      limit: this.#oneIn(2) ? this.below(5) - 1 : 0,
      revision: mayBePast && this.#oneIn(3) ? this.#revision() : 0,
      sortOrder: this.#pick(['none', 'ascend', 'descend']),
      sortTarget: this.#pick(['key', 'key', 'version', 'create', 'mod', 'value']),
      serializable: this.#oneIn(4),
      keysOnly: this.#oneIn(5),
      countOnly: this.#oneIn(8),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    }
  }

  #compare() {
    const target = this.#pick(['version', 'create', 'mod', 'value', 'lease'])
    const revision = () => (this.#oneIn(3) ? 0 : this.#revision())
    const values = {
      version: () => this.below(4),
      value: () => this.#value(),
      lease: () => this.#pick([...LEASES, '']),
    }
    const result = this.#pick(['equal', 'greater', 'less', 'notEqual'])
    return { ...this.#keys(), result, target, [target]: (values[target] ?? revision)() }
  }

  /**
   * Each transaction has only one of three features. Versions of etcd differ in whether they report a bad put or a bad
   * revision first, and etcd cannot keep the value of a key that the same transaction has deleted.
   */
  #txn(depth: number, feature = this.#pick(['past', 'keep', 'delete', 'delete'])) {
    const operation = () => {
      const kind = this.below(depth < 2 ? 8 : 7)
      if (kind === 7) return { txn: this.#txn(depth + 1, feature) }
      if (kind < 3) return { range: this.#range(feature === 'past') }
      if (feature === 'past' || (feature === 'delete' && kind > 4)) return { deleteRange: this.#delete() }
      return { put: this.#put(feature === 'keep') }
    }
    const some = (most, make) => Array.from({ length: this.below(most + 1) }, make)
    return { compare: some(2, () => this.#compare()), success: some(4, operation), failure: some(3, operation) }
  }
}
