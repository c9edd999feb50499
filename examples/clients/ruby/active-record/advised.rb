require "active_record"

url = ENV.fetch("DATABASE_URL")
url += "?connect_timeout=3&tcp_user_timeout=5000&keepalives_idle=5&keepalives_interval=1"
ActiveRecord::Base.establish_connection(url)
ActiveRecord::Base.with_connection do |connection|
  connection.create_table(:notes, if_not_exists: true) { |table| table.text :body }
end

class Note < ActiveRecord::Base
  def self.add(body)
    with_connection do |connection|
      create!(body:)
    rescue ActiveRecord::StatementInvalid => error
      connection.disconnect! if error.cause.is_a?(PG::ReadOnlySqlTransaction)
      raise
    end
  end

  def self.has?(body) = exists?(body:)
end
