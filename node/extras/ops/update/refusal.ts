import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'

export function refusal(why: string): CodedError {
  return new CodedError('E_UPDATE_RELEASE', `the release is refused: ${why}`, {
    hint: `nothing was installed; ask its maker for a current release, and check the root with ${kairos('update status')}`,
  })
}
