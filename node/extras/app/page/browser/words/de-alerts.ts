/** The German texts of alerts and forecasts. */
export const deAlerts = {
  Alerts: 'Alarme',
  'Since {0}.': 'Seit {0}.',
  'It is silenced.': 'Er ist stummgeschaltet.',
  'Silence for two hours': 'Für zwei Stunden stummschalten',
  'Run `{0}`.': '`{0}` ausführen.',
  Forecast: 'Vorhersage',
  Series: 'Messreihe',
  'This node has not watched the series long enough for a forecast.':
    'Dieser Knoten beobachtet die Messreihe noch nicht lange genug für eine Vorhersage.',
  'This browser made the forecast, from the readings up to {0}.':
    'Dieser Browser hat die Vorhersage berechnet, aus den Messwerten bis {0}.',
  'At {0}: about {1}, between {2} and {3}.': 'Am {0}: etwa {1}, zwischen {2} und {3}.',
  'In {0}: about {1}, between {2} and {3}.': 'In {0}: etwa {1}, zwischen {2} und {3}.',
  'The band is a forecast. The history is too short to check it.':
    'Das Band ist eine Vorhersage. Der Verlauf ist zu kurz, um sie zu prüfen.',
  'The band is a 95 % forecast. In {1} checks against the past, {0} % of the values fell within it.':
    'Das Band ist eine 95-%-Vorhersage. Bei {1} Prüfungen am Verlauf lagen {0} % der Werte darin.',
  Notifications: 'Benachrichtigungen',
  'This browser offers notifications only to a page that was loaded over HTTPS. On an iPhone, first add the page to the home screen.':
    'Dieser Browser bietet Benachrichtigungen nur einer Seite an, die über HTTPS geladen wurde. Auf einem iPhone muss die Seite zuerst auf dem Home-Bildschirm liegen.',
  'Notifications are off. They travel encrypted through the push service of the browser’s maker.':
    'Benachrichtigungen sind aus. Sie laufen verschlüsselt über den Push-Dienst des Browser-Herstellers.',
  'Notifications are on. Reminders and messages for the channel `{0}` appear here.':
    'Benachrichtigungen sind an. Erinnerungen und Nachrichten für den Kanal `{0}` erscheinen hier.',
  'So do alerts.': 'Alarme ebenso.',
  'This device may not read alerts.': 'Dieses Gerät darf keine Alarme lesen.',
  'Turn notifications on': 'Benachrichtigungen einschalten',
  'Turn notifications off': 'Benachrichtigungen ausschalten',
  'The browser does not allow notifications. Allow them in its settings for this site.':
    'Der Browser erlaubt keine Benachrichtigungen. Sie lassen sich in seinen Einstellungen für diese Seite erlauben.',
  'The browser cannot reach its push service. Check the connection, and leave private browsing.':
    'Der Browser erreicht seinen Push-Dienst nicht. Bitte die Verbindung prüfen und den privaten Modus verlassen.',
} as const
