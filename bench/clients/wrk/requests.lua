-- A script for wrk, with one thread. Prints one line of JSON at the end.
--
--   wrk ... URL -- GET PATH COUNT    replaces each @ with a random number from 1 to COUNT
--   wrk ... URL -- POST PATH BODY    replaces each @ with the request's sequence number

local next_request

local function fill(template, number)
  return (template:gsub("@", number))
end

function init(args)
  local method, path = args[1], args[2]
  if method == "GET" then
    -- Formatting the requests up front keeps wrk's own cost low, and the same for every path.
    local requests, count = {}, tonumber(args[3])
    for number = 1, count do
      requests[number] = wrk.format(method, fill(path, number))
    end
    next_request = function()
      return requests[math.random(count)]
    end
  else
    local number = 0
    next_request = function()
      number = number + 1
      local headers = { ["Content-Type"] = "application/json" }
      return wrk.format(method, fill(path, number), headers, fill(args[3], number))
    end
  end
end

function request()
  return next_request()
end

function done(summary)
  local errors = summary.errors
  local failed = errors.connect + errors.read + errors.write + errors.status + errors.timeout
  print(string.format('{"requests":%d,"seconds":%f,"failed":%d}', summary.requests, summary.duration / 1e6, failed))
end
