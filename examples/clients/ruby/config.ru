# POST /TEXT adds a note, and GET /TEXT finds it.
require "./notes"

run do |request|
  body = request["PATH_INFO"].delete_prefix("/")
  found = request["REQUEST_METHOD"] == "POST" ? Note.add(body) : Note.has?(body)
  [found ? 200 : 404, {}, [body]]
rescue => error
  warn "#{error.class}: #{error.message.lines.first}"
  [500, {}, []]
end
