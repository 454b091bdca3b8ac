import { testLife, WHOLE_LIFE } from '../lifetime/lives.ts'

describe('a mesh of three operators that lives for a year', function () {
  testLife(this, WHOLE_LIFE)
})
