require "active_record"
require "yaml"

url = ENV.fetch("DATABASE_URL")
database_yml = <<~YAML
  adapter: postgresql
  tcp_user_timeout: 5000
  keepalives_idle: 2
  keepalives_interval: 1
YAML
ActiveRecord::Base.establish_connection(YAML.load(database_yml).merge("url" => url))
read_only = Concurrent::Set.new
ActiveSupport::Notifications.subscribe("sql.active_record") do |*, payload|
  next unless payload[:exception_object]&.cause.is_a?(PG::ReadOnlySqlTransaction)
  read_only << payload[:connection]
  payload[:connection].pool.flush!
end
ActiveRecord::ConnectionAdapters::AbstractAdapter.set_callback(:checkin) do
  disconnect! if read_only.delete?(self)
end
ActiveRecord::Base.with_connection do |connection|
  connection.create_table(:notes, if_not_exists: true) { |table| table.text :body }
end

class Note < ActiveRecord::Base
  def self.add(body)
    create!(body:)
  end

  def self.has?(body) = exists?(body:)

  def self.add_all(bodies)
    transaction { bodies.each { |body| create!(body:) } }
  end
end
