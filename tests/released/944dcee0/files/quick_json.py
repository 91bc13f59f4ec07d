"""The JSON of these tests, for programs that start hundreds of times. Importing `json` takes longer than starting Python."""


def loads(text):
    try:
        return eval(text, {"null": None, "true": True, "false": False})
    except SyntaxError as error:
        raise ValueError(text) from error


def dumps(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{dumps(str(key))}: {dumps(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(dumps, value)) + "]"
    if isinstance(value, str):
        return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'
    return "null" if value is None else repr(value).lower()
