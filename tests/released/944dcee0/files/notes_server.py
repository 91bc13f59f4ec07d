"""Notes and settings behind a login. It is correct, but a restart forgets its sessions. Each word of $MODE changes one behaviour.

The path of a listing chooses its form. The names that it gives notes and sessions must be escaped wherever they are used.
"""

import _socket
import os
import time

import quick_json as json

MODE = os.environ.get("MODE", "").split()
PAGE_SIZE = 5
PASSWORD = 'open "sesame" & co'

os.chdir(os.environ["RUMORMILL_DATA"])
journal = os.open("journal", os.O_RDWR | os.O_CREAT | os.O_APPEND)
data = {}
sessions = set()
audit = []
counts = {"requests": 0, "pages": 0}


def apply(name, value):
    if value is None:
        data.pop(name, None)
    else:
        data[name] = value
        audit.append(value)


def store(name, value):
    bug = "forgets-deletes" if value is None else "forgets-updates" if name in data else None
    apply(name, value)
    if bug not in MODE and "forgets-" + name.split("/")[1] not in MODE:
        os.write(journal, json.dumps([name, value]).encode() + b"\n")
        os.fsync(journal)


def unquote(text):
    first, *escapes = text.encode().split(b"%")
    return (first + b"".join(bytes([int(part[:2], 16)]) + part[2:] for part in escapes)).decode()


def parse_form(text):
    return {name: unquote(value) for name, _, value in (pair.partition("=") for pair in text.split("&"))}


def open_session():
    token = "secret/" + os.urandom(8).hex()
    sessions.add(token)
    print("new session", token, flush=True)
    return token


def log_in(method, path, headers, body):
    if path == "/sessions":
        password = json.loads(body)["password"]
        return (201, {"token": open_session()}) if password == PASSWORD else (401, {"wrong": password})
    if method == "GET":
        return 200, '<input name="csrf" value="a&#43;b">', "Content-Type: text/html", "Set-Cookie: visit=1; Path=/login"
    form = parse_form(body)
    if form["password"] != PASSWORD or form["csrf"] != "a+b" or headers.get("cookie") != "visit=1":
        return 303, "", "Location: /login?failed"
    return 303, "", "Location: /", f"Set-Cookie: session={open_session()}; HttpOnly; Secure"


def move_notes(titles):
    """Returns the notes as they are after the pages that have been read so far."""
    counts["pages"] += 1
    if "backlog" in MODE:
        return titles[: 7 + counts["pages"]][::-1]
    if "hides-duplicate" in MODE:
        return ["other"] * (counts["pages"] == 1) + titles[:4] + titles[:1] + titles[4:]
    if "drops-last-page" in MODE:
        return titles[: len(titles) // PAGE_SIZE * PAGE_SIZE]
    return titles


def list_notes(form, query):
    titles = move_notes([title for name, title in data.items() if name.startswith("/notes/")])
    start = int(query.get("from") or PAGE_SIZE * (int(query.get("page", 1)) - ("from-zero" not in MODE)))
    end = start + PAGE_SIZE
    items = [{"title": title} for title in titles[start:end]]
    if "slow" in MODE:
        time.sleep(4)
    if "stuck" in MODE and start:
        time.sleep(1000)
    if "half-emoji" in MODE and start == PAGE_SIZE:
        items = '[{"preview": "\\ud83d"}, ' + json.dumps([{**item, "slug": item["title"]} for item in items])[1:]
    if "stamps" in MODE:
        items.append({"served": counts["pages"]})
    link = f"http://elsewhere.test/list/{form}?from={end}" if end < len(titles) or form == "endless" else None
    if form in ("link", "endless", "cycle"):
        target = "/list/cycle" if form == "cycle" else link
        return 200, items, *([f'Link: </>; rel="first", <{target}>; rel="next"'] if target else [])
    return 200, {
        "pages": {"items": items, "next": link, "cursor": link and str(end)},
        "links": {"items": titles, "links": [{"href": "/list?after=" + title} for title in titles[-1:]]},
        "csv": "".join(f"{title},{title}@example.test\n" for title in titles),
        "stream": "".join(f'{{\n"id": "{title}",\n"url": "/notes/{title}"\n}}\n' for title in titles),
        "html": "".join(f'<td>{title}</td>\n<input value="{title}">\n' for title in titles),
        "sections": {"all": titles, "recent": titles[-2:]},
        "audit": audit,
        "binary": bytes([0x81 + int(os.environ["RUMORMILL_INDEX"])]),
        "node": os.environ["RUMORMILL_NODE"],
    }[form]


def leak(way, headers):
    text = f"ERROR {headers.get('authorization') or headers['cookie']} does not fit {PASSWORD}"
    if way == "exit":
        raise KeyError(text)
    if way == "log":
        print(text, flush=True)
    return 500 if way == "error" else 200, {"detail": text}


def handle(method, target, headers, body):
    path, _, query = target.partition("?")
    if path in ("/sessions", "/login"):
        return log_in(method, path, headers, body)
    if "token" in MODE and headers.get("authorization", "").removeprefix("Bearer ") not in sessions:
        return 401, "log in"
    if "form" in MODE and headers.get("cookie", "").removeprefix("session=") not in sessions:
        return 303, "", "Location: /login?next=" + path
    if "api" in MODE:
        if not path.startswith("/api/"):
            return 307, "", "Location: /api" + path
        path = path.removeprefix("/api")
    if path == "/search":
        cursor = json.loads(body)["from"]
        return (400, "no text") if isinstance(cursor, int) else list_notes("pages", {"from": cursor})
    if path == "/visit":
        print("cookie", headers.get("cookie"), "at request", counts["requests"], flush=True)
        return 200, "", *["Set-Cookie: seen=1; Max-Age=1"] * (counts["requests"] == 1)
    if path.startswith("/leak/"):
        return leak(path.removeprefix("/leak/"), headers)
    if path.startswith("/list/"):
        return list_notes(path.removeprefix("/list/"), parse_form(query))
    if path in ("/notes", "/users") and method == "GET":
        return 200, [title for name, title in data.items() if name.startswith(path)]
    if path in ("/notes", "/users"):
        if "sells-out" in MODE and len(data) == 3:
            return 200, {"errors": ["sold out"]}
        name = f"é?/{os.urandom(4).hex()}"
        store(f"{path}/{name}", json.loads(body)["title"])
        location = f"Location: {path[1:] if 'api' in MODE else path}/%C3%A9%3F%2F{name[3:]}"
        return 303 if "form" in MODE or "redirects" in MODE else 201, {"id": name, "errors": []}, location

    if path in ("/cart", "/refused"):
        return (200 if path == "/cart" else 422), ""
    if path.endswith("/delete"):
        method, path = "DELETE", path.removesuffix("/delete")
    name = unquote(path)
    if method == "PUT":
        store(name, json.loads(body)["value"])
    elif name not in data or path.count("/") > 2:
        return 404, "<!doctype html><html><head><title>Oops</title>"
    elif method == "DELETE":
        store(name, None)
    return 200, {"value": data.get(name)}


def encode(status, body, *extra):
    if not isinstance(body, bytes):
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
    if "gzip" in MODE:
        import zlib

        packer = zlib.compressobj(wbits=31)
        body, extra = packer.compress(body) + packer.flush(), (*extra, "Content-Encoding: gzip")
    if "brotli" in MODE:
        body, extra = b"\x1b\x03", (*extra, "Content-Encoding: br")
    lines = [f"HTTP/1.1 {status} Said", f"Content-Length: {len(body)}", "Connection: close", *extra]
    return "\r\n".join([*lines, "", ""]).encode() + body


def talk(connection):
    head, _, body = connection.recv(65536).decode().partition("\r\n\r\n")
    counts["requests"] += bool(head)
    if "cut" in MODE and counts["requests"] == 3:
        connection.sendall(b"HTTP/1.0 200 OK\r\n\r\n")
    elif "tls" in MODE:
        connection.sendall(b"\x15\x03\x01\x00\x02\x02\x46")
    elif head and "hangs-up" not in MODE:
        first, *lines = head.split("\r\n")
        headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}
        connection.sendall(encode(*handle(*first.split()[:2], headers, body)))


for line in os.pread(journal, 1 << 20, 0).decode().splitlines():
    apply(*json.loads(line))
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind(("0.0.0.0", 80))
listener.listen(64)
while True:
    peer = _socket.socket(fileno=listener._accept()[0])
    try:
        talk(peer)
    except OSError as error:
        print(error, flush=True)
    peer.close()
