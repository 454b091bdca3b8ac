import { SEED } from '../../helpers/seeds.ts'
import { runSeed } from './run.ts'

describe('the members of two operators under random kills', function () {
  this.timeout(900_000)

  it('keep their writes, their chain and their right to invite', () =>
    runSeed(SEED, {
      steps: [
        [
          ['replace', 0, 'voter'],
          ['rename', 1],
        ],
        [
          ['put to sleep', 0],
          ['restore', 1],
        ],
      ],
    }))
})
