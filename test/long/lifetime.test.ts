import { testLife, WHOLE_LIFE } from '../lifetime/lives.ts'

describe('a mesh of three operators that lives for three years', function () {
  testLife(this, WHOLE_LIFE)
})
