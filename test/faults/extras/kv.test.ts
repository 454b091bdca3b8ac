import { itStaysLinearizable, killLeader } from '../../helpers/keys/kv-faults.ts'

describe('keys while the leader is killed', function () {
  this.timeout(180_000)
  itStaysLinearizable(killLeader)
})
