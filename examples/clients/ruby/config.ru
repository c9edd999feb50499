# POST /TEXT adds a note, and GET /TEXT finds it. PUT / adds each line of its body, in one transaction.
require "./notes"

# A line such as "+65" stands for 65 s of other work within the transaction.
def notes_in(lines) = lines.split("\n").lazy.reject { |line| line.start_with?("+") && sleep(line.to_i) }

run do |request|
  body = request["PATH_INFO"].delete_prefix("/")
  found = case request["REQUEST_METHOD"]
          when "POST" then Note.add(body)
          when "PUT"
            Note.add_all(notes_in(request["rack.input"].read))
            true
          else Note.has?(body)
          end
  [found ? 200 : 404, {}, [body]]
rescue => error
  warn "#{error.class}: #{error.message.lines.first}"
  [500, {}, []]
end
