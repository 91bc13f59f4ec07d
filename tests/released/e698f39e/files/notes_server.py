"""Notes and settings behind a login. It is correct, but a restart forgets its sessions. Each word of $MODE changes one behaviour.

The path of a listing chooses its form. The names that it gives notes and sessions must be escaped wherever they are used.
"""

import _socket
import os

import quick_json as json

MODE = os.environ.get("MODE", "").split()
PAGE_SIZE = 5
PASSWORD = 'open "sesame" & co'

os.chdir(os.environ["RUMORMILL_DATA"])
journal = os.open("journal", os.O_RDWR | os.O_CREAT | os.O_APPEND)
data = {}
sessions = set()
audit = []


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


def list_notes(form, query):
    titles = [title for name, title in data.items() if name.startswith("/notes/")]
    start = int(query.get("from") or PAGE_SIZE * (int(query.get("page", 1)) - 1))
    end = start + PAGE_SIZE
    items = [{"title": title} for title in titles[start:end]]
    link = f"http://elsewhere.test/list/{form}?from={end}" if end < len(titles) or form == "endless" else None
    if form in ("link", "endless", "cycle"):
        target = "/list/cycle" if form == "cycle" else link
        return 200, items, *([f'Link: </>; rel="first", <{target}>; rel="next"'] if target else [])
    return 200, {
        "pages": {"items": items, "next": link, "cursor": link and end},
        "links": {"items": titles, "links": [{"href": "/list?after=" + title} for title in titles[-1:]]},
        "csv": "".join(f"{title},{title}@example.test\n" for title in titles),
        "stream": "".join(f'{{\n"id": "{title}",\n"url": "/notes/{title}"\n}}\n' for title in titles),
        "html": "".join(f'<td>{title}</td>\n<input value="{title}">\n' for title in titles),
        "sections": {"all": titles, "recent": titles[-2:]},
        "audit": audit,
        "node": os.environ["RUMORMILL_NODE"],
    }[form]


def handle(method, target, headers, body):
    path, _, query = target.partition("?")
    if path in ("/sessions", "/login"):
        return log_in(method, path, headers, body)
    if "token" in MODE and headers.get("authorization", "").removeprefix("Bearer ") not in sessions:
        return 401, "log in"
    if "form" in MODE and headers.get("cookie", "").removeprefix("session=") not in sessions:
        return 303, "", "Location: /login?next=" + path
    if path.startswith("/list/"):
        return list_notes(path.removeprefix("/list/"), parse_form(query))
    if path in ("/notes", "/users") and method == "GET":
        return 200, [title for name, title in data.items() if name.startswith(path)]
    if path in ("/notes", "/users"):
        if "sells-out" in MODE and len(data) == 3:
            return 200, {"errors": ["sold out"]}
        name = f"é?/{os.urandom(4).hex()}"
        store(f"{path}/{name}", json.loads(body)["title"])
        location = f"Location: {path}/%C3%A9%3F%2F{name[3:]}"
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
    if "tls" in MODE:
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
