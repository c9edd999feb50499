# Source: https://docs.haproxy.org/3.0/configuration.html#5.2
# Health checks delay clients only once the database has a primary. Each proxy logs its own line.
patterns:
  - match: 'Server \S+ is UP, reason'
    when: primary-available
    phase: proxy marks up
    setting: inter, rise
    repeats: true
  - match: 'Server \S+ is DOWN, reason'
    when: primary-available
    phase: proxy marks down
    setting: inter, fall
    repeats: true
