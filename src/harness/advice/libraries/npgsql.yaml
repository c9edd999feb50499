name: Npgsql
databases: [postgres]
recognize:
  errors: ['\bNpgsql\.']
  packages: [nuget/npgsql]
advice:
  hung:
    set: '`Command Timeout=5;Cancellation Timeout=-1`. The first must exceed your slowest query'
    docs: https://www.npgsql.org/doc/connection-string-parameters.html
  old-address:
    set: '`Timeout=3`'
    docs: https://www.npgsql.org/doc/connection-string-parameters.html
  read-only:
    set: '`Connection Lifetime=10`'
    docs: https://www.npgsql.org/doc/connection-string-parameters.html
  blocking:
    set: '`Timeout=1;Command Timeout=2;Cancellation Timeout=-1`, or more than your slowest query'
    docs: https://www.npgsql.org/doc/connection-string-parameters.html
