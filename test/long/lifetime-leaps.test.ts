import { SHORT_LIFE, testLife } from '../lifetime/lives.ts'

describe('a mesh of three operators that leaps through three years', function () {
  testLife(this, SHORT_LIFE)
})
