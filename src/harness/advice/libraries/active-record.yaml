name: Active Record
databases: [postgres]
recognize:
  errors: ['\bActiveRecord::']
  packages: [gem/activerecord]
advice:
  hung:
    set: '`tcp_user_timeout: 5000`, `keepalives_idle: 5` and `keepalives_interval: 1` in database.yml, or as URL parameters'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  old-address:
    set: '`connect_timeout: 3` in database.yml, or as a URL parameter'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
    tested: true
  read-only:
    code: 'Call `connection.disconnect!` after `PG::ReadOnlySqlTransaction`. From Rails 8.1, try the setting max_age instead'
    docs: https://api.rubyonrails.org/classes/ActiveRecord/ConnectionAdapters/PostgreSQLAdapter.html#method-i-disconnect-21
    tested: true
  blocking:
    set: '`connect_timeout: 2` and `tcp_user_timeout: 1000` in database.yml'
    docs: https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS
