/** The value of `network.listen` for a node that other machines connect to. Browsers on its own machine use the last one. */
export const SERVER_LISTEN = '/ip4/0.0.0.0/tcp/18789,/ip6/::/tcp/18789,/ip4/127.0.0.1/tcp/0/ws'
