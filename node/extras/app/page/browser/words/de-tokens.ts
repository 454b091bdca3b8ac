/** The German texts of the list of tokens. */
export const deTokens = {
  Tokens: 'Tokens',
  valid: 'gültig',
  expired: 'abgelaufen',
  revoked: 'widerrufen',
  'issued by a stolen node': 'von einem gestohlenen Knoten ausgestellt',
  'void since a recovery': 'seit einer Wiederherstellung ungültig',
  'valid until {0}': 'gültig bis {0}',
  'Create a token': 'Token erstellen',
  'A token gives a program limited access to the cell.':
    'Ein Token gibt einem Programm begrenzten Zugriff auf die Zelle.',
  'Revoke…': 'Widerrufen…',
  'Revoke permanently': 'Endgültig widerrufen',
  'The token is shown only once. It is valid until {0}.': 'Das Token wird nur einmal angezeigt. Es gilt bis {0}.',
  'Name of the program': 'Name des Programms',
  'Rights, one on each line': 'Rechte, eines pro Zeile',
  'Limited to': 'Beschränkt auf',
  'All rights': 'Alle Rechte',
  'A right with [:…] can be limited to the names that begin with a prefix.':
    'Ein Recht mit [:…] lässt sich auf Namen mit einem Präfix beschränken.',
  'a year': 'ein Jahr',
  'Issue the token': 'Token ausstellen',
} as const
