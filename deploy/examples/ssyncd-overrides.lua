-- /etc/haproxy/ssyncd-overrides.lua. See docs/guides/haproxy-runtime.md. Load it with lua-load.
--
-- Applies ssyncd's overrides while HAProxy starts, so that they hold even if the daemon is down.
-- An override applies only if HAProxy has loaded what it replaces. The class StartFile describes the
-- files. A running daemon asks what this script has applied, and applies the rest.

local DIRECTORY = os.getenv("SSYNCD_OVERRIDES") or "/var/lib/ssyncd/haproxy"
local HEADER = "ssyncd-overrides 1\n"
local PUT_LINE = "^" .. ("[^\t]*\t"):rep(8) .. ("([^\t]*)\t"):rep(3) .. "([^\n]*)"
local WRITTEN_FIELD = "^(" .. ("[^\t]*\t"):rep(5) .. ")%l+()"

-- The key of a map's committed version.
local VERSION = "\n"

local ANY_SECTION = "*"

-- About 200,000 overrides, which delay a start by seconds. Each version of a map has this limit too.
local MAX_BYTES = 32 << 20

-- Before HAProxy 2.9, each change scans the whole map. This many steps delay a start by half a second.
local MAX_SCANNED_ENTRIES = 50000000

-- Before HAProxy 2.8, "del server" fails for a server that Lua has touched. Those releases therefore
-- leave the servers to a daemon that asks within this time, which is shorter than any hold.
local DAEMON_WAIT_MS = 300

-- The lines that were applied, by record kind.
local restored = {}
local finished = false

-- The record kinds that had a file, and those for which a daemon has asked.
local found, asked = {}, {}

local function read_file(path)
  local file = io.open(path, "rb")
  if not file then
    return nil
  end
  local text = file:read("a")
  file:close()
  return text
end

local function decode_byte(code)
  return string.char(tonumber(code, 16))
end

local function unescape(text)
  return text:find("%", 1, true) and text:gsub("%%(%x%x)", decode_byte) or text
end

local function parse_list(field)
  local items = {}
  for item in field:gmatch(",([^,]*)") do
    items[#items + 1] = unescape(item)
  end
  return items
end

-- Returns the lines of the overrides that are in force, by scope and key.
local function read_lines(kind)
  local text = read_file(DIRECTORY .. "/" .. kind .. ".overrides")
  local scopes = {}
  if not text or text:sub(1, #HEADER) ~= HEADER then
    return scopes
  end
  found[kind] = true
  local bytes, start = 0, #HEADER + 1
  -- The daemon may be appending the last line.
  local stop = text:find("\n", start, true)
  while stop do
    local line = text:sub(start, stop)
    local verb, scope, key, rest = line:match("^(%l+)\t([^\t]*)\t([^\t\n]*)()")
    if verb == "put" or verb == "drop" then
      scope, key = unescape(scope), unescape(key)
      scopes[scope] = scopes[scope] or {}
      scopes[scope][key] = line:find("^\t[^\t]*\tIN_FORCE\t", rest) and line or nil
    end
    bytes = bytes + (key == VERSION and 0 or #line)
    if bytes > MAX_BYTES then
      core.Warning("ssyncd-overrides.lua leaves " .. kind .. " to the daemon, because its file is too large.")
      return {}
    end
    start, stop = stop + 1, text:find("\n", stop + 1, true)
  end
  return scopes
end

local function parse_overrides(lines)
  local overrides = {}
  for key, line in pairs(lines) do
    local subject, guard, base, values = line:match(PUT_LINE)
    overrides[key] = {
      line = line,
      key = key,
      subject = unescape(subject),
      guard = unescape(guard),
      base = parse_list(base),
      values = parse_list(values),
    }
  end
  return overrides
end

-- An override that is not exact is left for the daemon to complete.
local function report(kind, override, exact)
  local before, after = override.line:match(WRITTEN_FIELD)
  restored[kind] = restored[kind] or {}
  table.insert(restored[kind], before .. tostring(exact) .. override.line:sub(after))
end

-- No fault here may keep HAProxy from starting.
local function attempt(action, ...)
  local succeeded, problem = pcall(action, ...)
  if not succeeded then
    core.Warning("ssyncd-overrides.lua has skipped some overrides: " .. tostring(problem))
  end
  return succeeded
end

local function is_before(major, minor)
  local own_major, own_minor = core.get_info().Version:match("^(%d+)%.(%d+)")
  return own_major ~= nil and tonumber(own_major) * 100 + tonumber(own_minor) < major * 100 + minor
end

-- Servers

local function state_of(server)
  local status = server:get_stats().status
  return status == "MAINT" and "maint" or status == "DRAIN" and "drain" or "ready"
end

local function address_of(server)
  local address = server:get_addr() or ""
  return address:match("^[%x.:]+:%d+$") or ""
end

-- A server-state-file restores the port of an overridden address, but not its host.
local function has_address(server, configured, move)
  local port = move and (move.values[1] or ""):match(":%d+$")
  local mixed = port and configured:gsub(":%d+$", port)
  local address = address_of(server)
  return address == configured or address == mixed and mixed ~= move.values[1]
end

local function switch(prefix)
  return {
    set = function(server, value)
      server[prefix .. (value == "on" and "_enable" or "_disable")](server)
    end,
  }
end

local SETTINGS = {
  state = {
    get = state_of,
    set = function(server, value)
      server["set_" .. value](server)
    end,
  },
  weight = {
    get = function(server)
      return tostring(server:get_weight())
    end,
    set = function(server, value)
      server:set_weight(value)
    end,
  },
  maxconn = {
    get = function(server)
      return tostring(server:get_maxconn())
    end,
    set = function(server, value)
      server:set_maxconn(value)
    end,
  },
  addr = {
    set = function(server, value)
      local host, port = value:match("^(.+):(%d+)$")
      server:set_addr(assert(host, "a mapped port"), port ~= "0" and tonumber(port) or nil)
    end,
  },
  ["health-check"] = switch("check"),
  ["agent-check"] = switch("agent"),
  -- Lua can neither add nor delete a server, so a deleted one only gets no clients.
  server = {
    set = function(server)
      server:set_maint()
    end,
  },
}

-- HAProxy crashes if Lua uses a server of a disabled backend, and only its configuration shows that.
-- Returns the names of the sections that may be disabled. ANY_SECTION stands for all.
local function find_disabled_sections()
  local disabled, section = {}, ANY_SECTION
  for path in (os.getenv("HAPROXY_CFGFILES") or "?"):gmatch("[^;]+") do
    for line in (read_file(path) or "defaults\ndisabled"):gmatch("[^\n]+") do
      local keyword, argument = line:match("^%s*([^%s#]*)%s*([^%s#]*)")
      if keyword == "disabled" then
        disabled[section] = true
      elseif keyword == "backend" or keyword == "listen" or keyword == "frontend" or keyword == "peers" then
        section = argument:match("^[%w._:-]+$") or ANY_SECTION
      elseif keyword == "defaults" then
        section = ANY_SECTION
      end
    end
  end
  return disabled
end

local function restore_backend(name, lines)
  local overrides = parse_overrides(lines)
  local backend = core.backends[name]
  local servers = backend and backend.servers or {}
  local due, holds, held, lacks_servers = {}, {}, {}, false
  local may_touch_all = not is_before(2, 8)
  for key, override in pairs(overrides) do
    local word = key:match("%S+$")
    local setting, server = SETTINGS[word], servers[override.subject]
    lacks_servers = lacks_servers or word == "server" and #override.values > 0
    if
      setting
      and server
      and (may_touch_all or not overrides[override.subject .. " server"])
      and has_address(server, override.guard, overrides[override.subject .. " addr"])
      and (not setting.get or setting.get(server) == override.base[1])
    then
      local value = override.values[1]
      local is_hold = word == "server" or word == "state" and value ~= "ready" or word == "weight" and value == "0"
      held[override.subject] = held[override.subject] or is_hold
      table.insert(is_hold and holds or due, { override = override, word = word, server = server })
    end
  end
  -- The added servers are missing, so their predecessors are better than none.
  local serves = not lacks_servers
  for server_name, server in pairs(servers) do
    serves = serves or not held[server_name] and (not may_touch_all or state_of(server) == "ready")
  end
  if serves then
    table.move(holds, 1, #holds, #due + 1, due)
  end
  for _, each in ipairs(due) do
    if attempt(SETTINGS[each.word].set, each.server, each.override.values[1]) then
      report("haproxy-server", each.override, each.word ~= "server")
    end
  end
end

-- Maps and ACLs

-- Returns the entries in the form of the class MapContents. A virtual or optional map has no file.
local function read_map(name, is_acl)
  local text = name:sub(1, 5) ~= "virt@" and read_file(name) or ""
  local entries = {}
  for line in text:gmatch("[^\n]+") do
    local key, value = line:match(is_acl and "^[ \t]*([^ \t\r][^\r]*)" or "^[ \t]*([^ \t\r]+)[ \t]*([^\r]*)")
    if key and line:sub(1, 1) ~= "#" then
      entries[#entries + 1] = key .. "\r" .. (value and value:match("^.*[^ \t]") or "") .. "\n"
    end
  end
  return table.concat(entries)
end

local function each_entry(contents)
  return contents:gmatch("([^\r]*)\r([^\n]*)\n")
end

local function is_too_slow(changes, size)
  return changes * size > MAX_SCANNED_ENTRIES and is_before(2, 9)
end

local function restore_map(name, lines)
  local count = 0
  for _ in pairs(lines) do
    count = count + 1
  end
  if count == 0 or is_too_slow(count, count) or #(lines[VERSION] or "") > MAX_BYTES then
    return
  end
  local overrides = parse_overrides(lines)
  local is_acl = select(2, next(overrides)).subject == "acl"
  local file = read_map(name, is_acl)
  local delete = is_acl and core.del_acl or core.del_map
  local function put(key, value)
    if is_acl then
      core.add_acl(name, key)
    else
      core.set_map(name, key, value)
    end
  end

  local version = overrides[VERSION]
  overrides[VERSION] = nil
  version = version and version.base[1] == file and version or nil
  local base, size = {}, 0
  for key, value in each_entry(version and version.values[1] or file) do
    size = size + 1
    if overrides[key] then
      base[key] = (base[key] or "") .. value .. "\n"
    end
  end
  local due = {}
  for key, override in pairs(overrides) do
    if (base[key] or "") == table.concat(override.base, "\n") .. (#override.base > 0 and "\n" or "") then
      override.rank = math.tointeger(tonumber(override.guard)) or math.maxinteger
      due[#due + 1] = override
    end
  end
  local replaced = version and size + select(2, file:gsub("\n", "")) or 0
  if is_too_slow(#due + replaced, math.max(size + #due, replaced)) then
    return
  end

  if version then
    for key in each_entry(file) do
      delete(name, key)
    end
    local seen, exact = {}, true
    for key, value in each_entry(version.values[1]) do
      exact = exact and not seen[key]
      if not seen[key] then
        seen[key] = true
        put(key, value)
      end
    end
    report("haproxy-map", version, exact)
  end
  table.sort(due, function(a, b)
    return a.rank < b.rank
  end)
  for _, override in ipairs(due) do
    if #override.values > 0 then
      put(override.key, override.values[1])
    else
      for _ = 1, #override.base do
        delete(name, override.key)
      end
    end
    report("haproxy-map", override, override.guard ~= "")
  end
end

-- Certificates

-- Returns the argument of CertCache.set, or nil. Lua can only replace a certificate of the files.
local function read_certificate(name, override)
  local file = override.guard ~= "" and read_file(name) or ""
  local body = file:match("%-%-%-%-%-BEGIN CERTIFICATE%-%-%-%-%-([^-]*)") or ""
  local bundle = body ~= ""
    and body:gsub("%s", "") == override.guard
    and read_file(DIRECTORY .. "/certificates/" .. override.subject)
  if not bundle then
    return nil
  end
  local parts = { filename = name }
  for extension, text in bundle:gmatch("([^\t]*)\t([^\n]*)\n") do
    parts[extension] = unescape(text) .. "\n"
  end
  -- The main part resets the key, and the parts of a table have no order.
  if parts[""] and parts.key then
    parts[""], parts.key = parts.key .. parts[""], nil
  end
  return parts
end

local certificates = {}
local backends = {}

local function restore_backends()
  for name, lines in pairs(backends) do
    attempt(restore_backend, name, lines)
  end
  backends = {}
end

-- This runs before HAProxy enters its chroot and drops its privileges.
core.register_init(function()
  attempt(function()
    for name, lines in pairs(read_lines("haproxy-cert")) do
      local override = parse_overrides(lines)["ssl cert"]
      local parts = override and read_certificate(name, override)
      if parts then
        certificates[override] = parts
      end
    end
    for name, lines in pairs(read_lines("haproxy-map")) do
      attempt(restore_map, name, lines)
    end
    local stored = read_lines("haproxy-server")
    local disabled = next(stored) and find_disabled_sections()
    for name, lines in pairs(stored) do
      backends[name] = not (disabled[name] or disabled[ANY_SECTION]) and lines or nil
    end
    if not is_before(2, 8) then
      restore_backends()
    end
  end)
end)

-- CertCache.set crashes HAProxy 2.6 outside a task.
core.register_task(function()
  for override, parts in pairs(certificates) do
    if attempt(CertCache.set, parts) then
      -- The parts of a table have no order, so the daemon repeats those that depend on the main one.
      report("haproxy-cert", override, not (parts.ocsp or parts.issuer or parts.sctl))
    end
  end
  certificates = nil
  finished = true
  if next(backends) then
    core.msleep(DAEMON_WAIT_MS)
    if not next(asked) then
      finished = false
      restore_backends()
      finished = true
    end
  end
end)

core.register_cli({ "show", "ssyncd", "restored" }, "show ssyncd restored <kind>             : list the overrides"
  .. " that were applied at the start", function(applet, _, _, _, kind)
  -- A daemon without files concludes from the header that its predecessor had some.
  local had_files = found[kind] or asked[kind]
  asked[kind] = true
  while not finished do
    core.msleep(1)
  end
  applet:send(had_files and HEADER or "ssyncd-overrides missing\n")
  local lines = restored[kind] or {}
  for first = 1, #lines, 100 do
    applet:send(table.concat(lines, "", first, math.min(first + 99, #lines)))
  end
end)
