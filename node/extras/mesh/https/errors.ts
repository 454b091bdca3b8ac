import { failed, refused, unreachable, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_ACME_HOOK: failed('The program that sets the records of DNS challenges has failed.'),
  E_ACME_REFUSED: refused('The certificate authority has refused an order, or could not check a host.'),
  E_ACME_UNREACHABLE: unreachable('The certificate authority does not answer.'),
  E_NO_HTTPS: refused('HTTPS is not set up, or has no valid certificate.'),
}
