// Scripts for a pod that imitate a kernel without one of its features, by replacing a program.
const replace = (program: string, body: string): string =>
  `printf '#!/bin/sh\\n%s\\n' '${body}' >/usr/local/bin/${program}; chmod +x /usr/local/bin/${program}`

/** Like Docker Desktop's kernel, which lacks CONFIG_INET_DIAG_DESTROY. */
export const withoutSocketDestroy = replace('ss', 'case "$*" in *--kill*) exit 0 ;; esac; exec /usr/bin/ss "$@"')

/** Like a user namespace. */
export const withoutPacketEdits = replace('nft', 'case "$*" in *@th*set*) exit 1 ;; esac; exec /usr/sbin/nft "$@"')

/** Like a host whose firewall drops the forged segments. Other SYNs have options, and so are longer. */
export const withoutForgedSegments = `nft 'table ip firewall {
  chain forged { type filter hook postrouting priority 0; oif != lo tcp flags == syn ip length 40 drop; }
}'`
