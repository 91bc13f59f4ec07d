"""Writes Rust files that use every documented item of the libraries, so that the compiler names those that a change breaks.

    python3 tests/released/api.py tests/released/VERSION

`add.sh` runs it. It writes api.rs for rumormill, tokio_api.rs for rumormill-tokio, and hosts_api.rs for rumormill-hosts.
Each holds only what the files of earlier releases lack. It prints how many items it uses in which way, and those that it
leaves out.

Each enum gets an exhaustive `match`, and each struct and variant that a program can build gets a literal. Left alone is
what may grow: `#[non_exhaustive]` types, provided methods, and lists in constants.

Items that the documentation hides are left out, and so are the modules `internal`. The files up to 944dcee0 list hidden items,
which therefore stay promised, and which a signature may still name.

Rustdoc's JSON is unstable. If its format is a new one, compare it with what is read here, then change `FORMATS`.
"""

import collections
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Container

LIBRARY = "rumormill"
ENGINE = "rumormill_engine"
NODE = "rumormill_node"
TOKIO = "rumormill_tokio"
HOSTS = "rumormill_hosts"
# Keys of rustdoc's JSON whose numbers refer to items.
REFERENCES = {"id", "root", "items", "impls", "implementations", "variants", "fields", "tuple"}
PATH = rf"\b(?:{LIBRARY}|{NODE}|{TOKIO}|{HOSTS})(?:::\w+)+"
FORMATS = range(50, 58)
ROOT = pathlib.Path(__file__).resolve().parents[2]

HEADER = """\
//! Uses every documented item of the library as it was released, so that the compiler names those that are gone or changed.
//! If a line fails, change the library, not this file: `#[doc(hidden)] pub use` keeps an old name, and a function that
//! calls the new one keeps an old signature. Written by tests/released/api.py.

"""

# How the documentation shows a path.
VISIBLE, ALIAS, HIDDEN = range(3)
# Names of the standard library that need no path.
PRELUDE = set(
    "AsMut AsRef Box Clone Copy Default DoubleEndedIterator Eq ExactSizeIterator Extend Fn FnMut FnOnce From "
    "FromIterator Into IntoIterator Iterator Option Ord PartialEq PartialOrd Result Send Sized String Sync ToOwned "
    "ToString TryFrom TryInto Vec".split()
)
# Crates by the names that programs know them by.
CRATES = {"alloc": "std", "core": "std", "rand_core": f"{LIBRARY}::rand", "serde_core": "serde", "clap_builder": "clap"}
# Private modules of other crates, and where their items are exported.
PRIVATE_MODULES = {"schemars::schema": "schemars", "serde_json::raw": "serde_json::value"}
# Modules of the standard library whose inner modules are public.
NESTED_MODULES = {"os"}
# What the compiler adds to derived traits, and what no program calls by its name.
UNWRITTEN = {"Drop", "StructuralPartialEq", "TrivialClone"}
# Bodies for the traits of the standard library that traits of ours require.
BODIES = {
    "Clone": "fn clone(&self) -> Self { loop {} }",
    "Copy": "",
    "Default": "fn default() -> Self { loop {} }",
    "Eq": "",
    "PartialEq": "fn eq(&self, _: &Self) -> bool { loop {} }",
    "std::fmt::Debug": "fn fmt(&self, _: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { loop {} }",
    "std::hash::Hash": "fn hash<H: std::hash::Hasher>(&self, _: &mut H) { loop {} }",
    "serde::ser::Serialize": "fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> { loop {} }",
    "serde::de::Deserialize<'de>": "fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Self, D::Error> { loop {} }",
}
# Containers, and the methods that lead to their elements.
ELEMENTS = {"Option": "iter_mut", "Vec": "iter_mut", "BTreeMap": "values_mut", "IndexMap": "values_mut"}
# Traits that a program can use without a path to their type.
DERIVED = ["Clone", "Copy", "Default", "Eq", "Ord", "PartialEq", "std::fmt::Debug", "std::fmt::Display", "std::hash::Hash"]
# Traits that a type gets by implementing others.
BLANKET = {"rumormill::node::Data"}


class Unreachable(Exception):
    """No public path leads to a type."""


def main(folder):
    node = document(NODE)
    found = merged(document(LIBRARY), merged(document(ENGINE), node))
    older = read_older("api*.rs", folder)
    # The test that compiles api.rs has no tokio, and so none of the items that `rumormill-node` has only for tokio.
    library = Library(found, "\n".join(older), {LIBRARY: found["root"]}, absent_crates={"tokio"})
    kinds = {path: library.item(number) for number, paths in library.paths.items() for path in paths}
    if not kinds.get(f"{LIBRARY}::node::Node"):
        sys.exit(f"{LIBRARY}::node::Node was not found, so the list would lack the items of {NODE}")
    write(folder / "api.rs", Uses(library, older, LIBRARY))

    for crate, name in [(TOKIO, "tokio_api.rs"), (HOSTS, "hosts_api.rs")]:
        found = merged(document(crate, ROOT / "tokio"), node)
        older = read_older(name, folder)
        library = Library(found, "\n".join(older), {crate: found["root"], NODE: node["root"]})
        write(folder / name, Uses(library, older, crate, node["index"]))


def read_older(pattern: str, folder: pathlib.Path) -> list[str]:
    """The texts of the matching files of all releases but the one in `folder`."""
    return [path.read_text() for path in (ROOT / "tests/released").glob(f"*/{pattern}") if path.parent != folder]


def write(file: pathlib.Path, uses: "Uses") -> None:
    file.parent.mkdir(exist_ok=True)
    file.write_text(HEADER + uses.text())
    print(*(f"{count:5} {what}" for what, count in uses.counts.items()), *uses.unnamed, sep="\n")


def document(crate: str, workspace: pathlib.Path = ROOT) -> dict:
    """Rustdoc's JSON of one package with all features."""
    target = ROOT / "target/api"
    package = crate.replace("_", "-")
    command = ["cargo", "rustdoc", "--quiet", "--package", package, "--lib", "--all-features", "--target-dir", target]
    command += ["--", "-Z", "unstable-options", "--output-format", "json", "--document-hidden-items", "--cap-lints", "allow"]
    subprocess.run(command, cwd=workspace, check=True, env={**os.environ, "RUSTC_BOOTSTRAP": "1"})
    found = json.loads((target / f"doc/{crate}.json").read_text())
    if found["format_version"] not in FORMATS:
        sys.exit(f"rustdoc writes format {found['format_version']}, and this script reads {FORMATS}")
    return found


def merged(outer: dict, core: dict) -> dict:
    """Two packages as one. Each numbers its items itself; an item has the same path and kind in both."""
    in_core = {(*one["path"], one["kind"]): int(number) for number, one in core["paths"].items()}
    offset = 1 + max(map(int, [*core["index"], *core["paths"]]))

    def renumber(number: int) -> int:
        summary = outer["paths"].get(str(number))
        return in_core.get((*summary["path"], summary["kind"]), number + offset) if summary else number + offset

    def renumbered(value: object, key: str = "") -> object:
        if isinstance(value, dict):
            return {name: renumbered(inner, name) for name, inner in value.items()}
        if isinstance(value, list):
            return [renumbered(inner, key) for inner in value]
        return renumber(value) if key in REFERENCES and isinstance(value, int) else value

    index = {str(renumber(int(number))): renumbered(item) for number, item in outer["index"].items()}
    paths = {str(renumber(int(number))): summary for number, summary in outer["paths"].items()}
    for summary in paths.values():
        if summary["path"][0] in (ENGINE, NODE):
            summary["crate_id"] = 0
    return {"root": renumber(outer["root"]), "index": index | core["index"], "paths": paths | core["paths"]}


def opened(item):
    """The kind of an item, a type or a bound, and what it holds."""
    ((kind, inner),) = (item.get("inner") or item).items()
    return kind, inner


def joined(parts, around="{}", between=", "):
    """The parts that are not empty, inside what goes around them; nothing if there are none."""
    parts = [part for part in parts if part]
    return around.format(between.join(parts)) if parts else ""


def plain(arguments):
    """The arguments of a type, without those that have names."""
    return arguments["angle_bracketed"]["args"] if arguments else []


def own(item, path):
    """A type or a trait with its own parameters."""
    return path + joined([one["name"] for one in opened(item)[1]["generics"]["params"]], "<{}>")


def implements(item, trait):
    """Whether this is an implementation of the trait."""
    of = item["inner"].get("impl", {}).get("trait")
    return bool(of) and of["path"].split("::")[-1] == trait


def is_provided(item):
    """Whether a trait has a method or a constant for those who do not write it."""
    inner = opened(item)[1]
    return bool(inner.get("has_body") or inner.get("value"))


def is_hidden(item: dict) -> bool:
    return "doc(hidden)" in json.dumps(item["attrs"])


def is_exhaustive(item: dict) -> bool:
    return "non_exhaustive" not in json.dumps(item["attrs"])


def qualifier(function: dict) -> str:
    """The keyword before `fn`, with a space, if there is one."""
    return "".join(f"{word} " for word in ("const", "async") if function["header"][f"is_{word}"])


def unnumbered(piece):
    return re.sub(r"\bfn f\d+", "fn f", piece)


class Library:
    """The items of the library, their paths, and types as Rust writes them."""

    def __init__(self, found: dict, older: str, roots: dict[str, int], absent_crates: Container[str] = ()) -> None:
        self.index, self.summaries = found["index"], found["paths"]
        self.absent_crates = absent_crates
        paths = collections.defaultdict(dict)
        for crate, root in roots.items():
            self.visit(self.item(root), crate, VISIBLE, (), paths)
        # A type can be called by an alias that is only another name for it.
        for number in list(paths):
            renamed = self.renamed(self.item(number))
            if renamed in paths:
                aliases = {path: max(seen, ALIAS) for path, seen in paths[number].items()}
                paths[renamed] = {**aliases, **paths[renamed]}
        # Older files have an item most often by the path that was its first. By another, all would be said again.
        older = collections.Counter(re.findall(PATH, older))
        rank = lambda path: (-older[path[0]], path[1], path[0].count(":"), path[0])
        # Items that have paths, but only hidden ones.
        self.hidden = {number for number, of in paths.items() if min(of.values()) == HIDDEN}
        # A hidden path counts only if a release has promised it.
        self.paths = {}
        for number, of in paths.items():
            if promised := [path for path, seen in sorted(of.items(), key=rank) if seen != HIDDEN or older[path]]:
                self.paths[number] = promised

    def item(self, number):
        return self.index.get(str(number))

    def children(self, item):
        inner = opened(item)[1]
        return [child for child in map(self.item, inner.get("items") or inner.get("variants") or []) if child]

    def shown_children(self, item: dict) -> list[dict]:
        return [child for child in self.children(item) if not is_hidden(child)]

    def is_hidden_type(self, of: dict) -> bool:
        """Whether the documentation hides a type or a trait, or the type behind a reference."""
        if "borrowed_ref" in of:
            return self.is_hidden_type(of["borrowed_ref"]["type"])
        number = of.get("resolved_path", {}).get("id")
        item = self.item(number)
        return number in self.hidden or (number not in self.paths and bool(item) and is_hidden(item))

    def visit(self, module, path, seen, above, paths):
        """Notes all paths of everything in a module."""
        for child in self.children(module):
            kind, inner = opened(child)
            if kind == "module" and child["name"] == "internal":
                continue
            sees = HIDDEN if is_hidden(child) else seen
            number = inner["id"] if kind == "use" else child["id"]
            # What another crate defines has a path here, but no item.
            item = self.item(number)
            if kind == "use" and inner["is_glob"]:
                if item:
                    self.visit(item, path, sees, above, paths)
                continue
            if item and is_hidden(item):
                sees = HIDDEN
            name = f"{path}::{inner['name'] if kind == 'use' else child['name']}"
            paths[number][name] = min(sees, paths[number].get(name, HIDDEN))
            if item and "module" in item["inner"] and number not in above:
                self.visit(item, name, sees, (*above, number), paths)

    def renamed(self, item):
        """The type that an item gives another name, and nothing else."""
        alias = item and item["inner"].get("type_alias")
        if not alias or "resolved_path" not in alias["type"]:
            return None
        target = alias["type"]["resolved_path"]
        names = [one.get("lifetime") or one.get("type", {}).get("generic") for one in plain(target["args"])]
        return target["id"] if names == [one["name"] for one in alias["generics"]["params"]] else None

    def fields(self, item):
        """The kind of a struct or a variant, its documented fields, and whether it has no others."""
        inner = opened(item)[1]["kind"]
        if isinstance(inner, str):
            return "unit", [], True
        kind, fields = opened(inner)
        fields = fields["fields"] if "fields" in fields else fields
        found = [field for field in map(self.item, fields) if field and not is_hidden(field)]
        is_whole = len(found) == len(fields) and not (kind != "tuple" and opened(inner)[1]["has_stripped_fields"])
        return "tuple" if kind == "tuple" else "named", found, is_whole

    # Types as Rust writes them.

    def named(self, path):
        """The name of a type or a trait, without arguments."""
        if path["id"] in self.paths:
            return self.paths[path["id"]][0]
        summary = self.summaries.get(str(path["id"]))
        if summary is None or summary["crate_id"] == 0 or summary["path"][0] in self.absent_crates:
            raise Unreachable(path["path"])
        crate, *modules, name = summary["path"]
        if crate in ("std", "core", "alloc") and name in PRELUDE and modules[0] not in ("fmt", "io", "thread"):
            return name
        # Most inner modules are private, and the outermost has what they define.
        if not NESTED_MODULES.intersection(modules[:1]):
            modules = [module for place, module in enumerate(modules) if place == 0 or module == "atomic"]
        # This crate is known by what `rand` exports, which has no modules.
        modules = [] if crate == "rand_core" else modules
        place = "::".join([CRATES.get(crate, crate), *modules])
        return f"{PRIVATE_MODULES.get(place, place)}::{name}"

    def path(self, path, also=()):
        return self.named(path) + self.arguments(path["args"], also)

    def arguments(self, arguments, also=()):
        if arguments and "parenthesized" in arguments:
            inner = arguments["parenthesized"]
            return self.signature(inner["inputs"], inner["output"])
        parts = list(map(self.argument, plain(arguments)))
        for constraint in arguments["angle_bracketed"]["constraints"] if arguments else ():
            how, value = opened(constraint["binding"])
            value = f" = {self.argument(value)}" if how == "equality" else f": {self.bounds(value)}"
            parts.append(constraint["name"] + self.arguments(constraint["args"]) + value)
        return joined([*parts, *also], "<{}>")

    def argument(self, argument):
        kind, value = opened(argument)
        return self.type(value) if kind == "type" else value["expr"] if kind in ("const", "constant") else value

    def signature(self, inputs, output):
        return f"({joined(map(self.type, inputs))})" + (f" -> {self.type(output)}" if output else "")

    def bounds(self, bounds):
        parts = []
        for kind, value in map(opened, bounds):
            if kind == "trait_bound":
                maybe = "?" if value["modifier"] == "maybe" else ""
                parts.append(maybe + self.any(value["generic_params"]) + self.path(value["trait"]))
            elif kind == "outlives":
                parts.append(value)
        return " + ".join(parts)

    def any(self, lifetimes):
        return joined([lifetime["name"] for lifetime in lifetimes], "for<{}> ")

    def type_if_named(self, of: dict) -> str:
        """A type, or nothing if no path leads to a part of it."""
        try:
            return self.type(of)
        except Unreachable:
            return ""

    def can_write(self, member: dict) -> bool:
        """Whether all types of a method or a constant have paths."""
        kind, inner = opened(member)
        types = [inner["type"]] if kind == "assoc_const" else [*(of for _, of in inner["sig"]["inputs"]), inner["sig"]["output"]]
        return all(self.type_if_named(of) for of in types if of)

    def type(self, of):
        kind, value = opened(of)
        match kind:
            case "resolved_path":
                return self.path(value)
            case "generic":
                return value
            case "primitive":
                return "!" if value == "never" else value
            case "tuple":
                return f"({self.type(value[0])},)" if len(value) == 1 else f"({joined(map(self.type, value))})"
            case "slice":
                return f"[{self.type(value)}]"
            case "array":
                return f"[{self.type(value['type'])}; {value['len']}]"
            case "borrowed_ref":
                text = self.type(value["type"])
                text = f"({text})" if re.match(r"(dyn|impl) .* \+ ", text) else text
                return f"&{joined([value['lifetime']], '{} ')}{'mut ' if value['is_mutable'] else ''}{text}"
            case "impl_trait":
                return f"impl {self.bounds(value)}"
            case "dyn_trait":
                traits = [self.any(one["generic_params"]) + self.path(one["trait"]) for one in value["traits"]]
                return "dyn " + joined([*traits, value["lifetime"]], between=" + ")
            case "function_pointer":
                inputs = [of for _, of in value["sig"]["inputs"]]
                return f"{self.any(value['generic_params'])}fn{self.signature(inputs, value['sig']['output'])}"
            case "qualified_path" if self.named(value["trait"]).endswith("::Deserializer"):
                # Rustdoc omits the lifetime of this trait.
                return f"{self.type(value['self_type'])}::{value['name']}"
            case "qualified_path":
                return f"<{self.type(value['self_type'])} as {self.path(value['trait'])}>::{value['name']}"
        sys.exit(f"a type of an unknown kind: {of}")

    def scope(self, item, outer=((), ())):
        """Generic parameters with their bounds, lifetimes first, and what `where` says."""
        parameters, conditions = list(outer[0]), list(outer[1])
        generics = opened(item)[1]["generics"]
        for parameter in generics["params"]:
            kind, value = opened(parameter["kind"])
            if kind == "lifetime":
                parameters.append(parameter["name"] + joined(value["outlives"], ": {}", " + "))
            elif kind == "const":
                parameters.append(f"const {parameter['name']}: {self.type(value['type'])}")
            elif not value["is_synthetic"]:
                parameters.append(parameter["name"] + joined([self.bounds(value["bounds"])], ": {}"))
        for kind, value in map(opened, generics["where_predicates"]):
            if kind == "bound_predicate":
                of = self.any(value["generic_params"]) + self.type(value["type"])
                conditions.append(f"{of}: {self.bounds(value['bounds'])}")
            elif kind == "lifetime_predicate":
                conditions.append(f"{value['lifetime']}: {' + '.join(value['outlives'])}")
        return sorted(parameters, key=lambda parameter: parameter[0] != "'"), conditions


class Uses:
    """The pieces of the file. Each uses an item in one way, and begins in the first column."""

    def __init__(self, library, older, crate, foreign=()):
        """Uses the items of a crate. Of those whose numbers are in `foreign`, it uses only the paths."""
        self.library, self.pieces, self.unnamed, self.counts = library, [], [], collections.Counter()
        self.known = {unnumbered(piece) for text in older for piece in re.split(r"\n(?=[^\s}])", text.rstrip())}
        for number, (path, *_) in sorted(library.paths.items(), key=lambda item: item[1]):
            item = library.item(number)
            use = item and getattr(self, f"use_{opened(item)[0]}", None)
            if use and str(number) not in foreign and number not in library.hidden:
                with self.names(path):
                    use(item, path)
        items = [item for number, item in library.index.items() if number not in foreign]
        self.use_impls([item for item in items if "impl" in item["inner"] and item["crate_id"] == 0])
        self.use_other_paths(crate)

    def text(self):
        numbers = iter(range(len(self.pieces)))
        return "".join(re.sub(r"\bfn f\b", lambda _: f"fn f{next(numbers)}", piece) + "\n" for piece in self.pieces)

    @contextlib.contextmanager
    def names(self, path):
        """Leaves an item out if no program can write its signature."""
        try:
            yield
        except Unreachable as of:
            self.unnamed.append(f"left out: {path}, as no path leads to {of}")

    def add(self, what, piece):
        self.counts[what] += 1
        if piece not in self.known:
            self.pieces.append(piece)

    def function(self, what, scope, inputs, output, body, keyword=""):
        parameters, conditions = scope
        inputs = joined(f"a{place}: {of}" for place, of in enumerate(inputs))
        head = f"{keyword}fn f{joined(parameters, '<{}>')}({inputs}){joined([output], ' -> {}')}"
        self.add(what, f"{head}{joined(conditions, ' where {}')} {{ {body} }}")

    def same(self, what, scope, one, other, value="a0"):
        """Two types must be the same: behind `&mut` none stands for another."""
        self.function(what, scope, [f"&mut {one}"], None, f"let _: &mut {other} = {value};")

    # What modules hold.

    def use_function(self, item, path):
        self.call("functions", item, path)

    def use_constant(self, item, path):
        self.constant("constants", opened(item)[1]["type"], path)

    def use_type_alias(self, item, path):
        parameters, conditions = self.library.scope(item)
        target = self.library.type(opened(item)[1]["type"])
        # An alias does not say what its parameters must be.
        conditions += [f"{name}: {trait}" for name, trait in re.findall(r"<(\w+) as ([\w:]+)>", target)]
        self.same("aliases", (parameters, conditions), own(item, path), target)

    def use_struct(self, item, path):
        scope, of = self.library.scope(item), own(item, path)
        for field in self.library.fields(item)[1]:
            self.use_field(field, scope, of, "a0")
        if is_exhaustive(item):
            self.build("struct literals", item, path, scope, of)

    def use_field(self, field: dict, scope: tuple, outermost: str, owner: str) -> None:
        """Uses a field of the value `owner`, which a program reaches from a value `a0` of the type `outermost`."""
        place = f"{owner}.{field['name']}"
        try:
            self.same("fields", scope, outermost, self.library.type(opened(field)[1]), f"&mut {place}")
        except Unreachable:
            self.use_unnamed_value(opened(field)[1], scope, outermost, place)

    def use_unnamed_value(self, of: dict, scope: tuple, outermost: str, place: str) -> None:
        """Uses a value whose type has no path. A program can still use its elements, its fields and its traits."""
        if self.library.is_hidden_type(of):
            return
        named = of.get("resolved_path", {})
        if step := ELEMENTS.get(named.get("path", "").split("::")[-1]):
            element = plain(named["args"])[-1]["type"]
            return self.use_unnamed_value(element, scope, outermost, f"(*{place}.{step}().next().unwrap())")
        item = self.library.item(named.get("id"))
        impls = [self.library.item(number) for number in opened(item)[1].get("impls", [])] if item else []
        # What a generic type derives depends on its arguments.
        if any("generic" in argument.get("type", {}) for argument in plain(named.get("args"))):
            impls = []
        traits = [trait for trait in DERIVED if any(implements(one, trait.split("::")[-1]) for one in impls if one)]
        body = f"fn has(_: &(impl {' + '.join(['Sized', *traits])})) {{}} has(&{place});"
        self.function("values of types without a path", scope, [f"&mut {outermost}"], None, body)
        if item and "struct" in item["inner"]:
            for field in self.library.fields(item)[1]:
                self.use_field(field, scope, outermost, place)

    def use_enum(self, item, path):
        scope, of = self.library.scope(item), own(item, path)
        arms = []
        variants = self.library.shown_children(item)
        for variant in variants:
            name = f"{path}::{variant['name']}"
            arms.append(f"{name} {{ .. }} => (),")
            if is_exhaustive(variant):
                self.build("variants", variant, name, scope, of)
            for field in self.library.fields(variant)[1]:
                place = f"(*match a0 {{ {name} {{ {field['name']}: it, .. }} => it, _ => loop {{}} }})"
                written = self.library.type_if_named(opened(field)[1])
                if not written:
                    self.use_unnamed_value(opened(field)[1], scope, of, place)
                elif not is_exhaustive(variant):
                    self.same("fields", scope, of, written, f"&mut {place}")
        if is_exhaustive(item) and variants == self.library.children(item):
            self.function("exhaustive matches", scope, [of], None, f"match a0 {{ {' '.join(arms)} }}")

    def build(self, what, item, path, scope, of):
        kind, fields, is_whole = self.library.fields(item)
        if not is_whole:
            return
        # A field whose type has no path is left to inference.
        inputs = [self.library.type_if_named(opened(field)[1]) for field in fields]
        names = [f"{field['name']}: " if kind == "named" else "" for field in fields]
        values = joined(name + (f"a{place}" if inputs[place] else "loop {}") for place, name in enumerate(names))
        around = {"unit": "", "tuple": "({})", "named": " {{ {} }}"}[kind]
        self.function(what, scope, [one or "()" for one in inputs], of, path + around.format(values))

    # Traits.

    def use_trait(self, item, path):
        inner, of = opened(item)[1], own(item, path)
        parameters, conditions = self.library.scope(item)
        scope = [*parameters, f"Own: {of}"], conditions
        required = joined(["Sized", self.library.bounds(inner["bounds"])], between=" + ")
        self.function("traits that traits require", scope, ["Own"], f"impl {required}", "a0")
        for child in self.library.shown_children(item):
            with self.names(f"{path}::{child['name']}"):
                self.use_member(child, f"<Own as {of}>", "Own", scope, "of traits")
        # Where every type has the trait, there is none to implement it for.
        if not any("generic" in opened(self.library.item(one))[1]["for"] for one in inner["implementations"]):
            self.implement("implemented traits", item, of, False)
            if any(map(is_provided, self.library.children(item))):
                self.implement("traits implemented in full", item, of, True)

    def implement(self, what, trait, of, is_full):
        """A type that implements a trait and those that it requires. Its parameters are the types that it chooses."""
        types, impls = {}, []
        self.collect(trait, of, is_full, types, impls)
        chosen = [f"{name}: {joined([bounds], '{} + ')}'static" for name, bounds in types.items()]
        chosen += [f"{name}: 'static" for name in self.library.scope(trait)[0]]
        chosen = chosen or ["Any: 'static"]
        names = joined(one.split(":")[0] for one in chosen)
        lines = [f"struct Own<{names}>(std::marker::PhantomData<fn({names})>);"]
        for name, items in impls:
            parameters = ["'de", *chosen] if "'de" in name else chosen
            lines += [f"impl<{joined(parameters)}> {name} for Own<{names}> {{", *(f"    {item}" for item in items), "}"]
        self.add(what, "const _: () = {\n" + "".join(f"    {line}\n" for line in lines) + "};")

    def collect(self, trait, of, is_full, types, impls):
        items = []
        for child in self.library.children(trait):
            kind, inner = opened(child)
            if kind == "assoc_type":
                # Types are called as the parameters are, as `Self` cannot be used before it is complete.
                types[child["name"]] = re.sub(r"<Self as .*?>::", "", self.library.bounds(inner["bounds"]))
                items.append(f"type {child['name']} = {child['name']};")
            elif is_provided(child) and (is_hidden(child) or not is_full):
                continue
            elif is_provided(child) and not self.library.can_write(child):
                # No program can replace this item, but it can replace the others.
                continue
            elif kind == "assoc_const":
                items.append(f"const {child['name']}: {self.library.type(inner['type'])} = panic!();")
            else:
                parameters, conditions = self.library.scope(child)
                inputs, output = inner["sig"]["inputs"], inner["sig"]["output"]
                inputs = [f"{'self' if name == 'self' else '_'}: {self.library.type(of)}" for name, of in inputs]
                output = output and self.library.type(output)
                head = f"{qualifier(inner)}fn {child['name']}{joined(parameters, '<{}>')}({joined(inputs)})"
                head += joined([output], " -> {}")
                body = "()" if output == "impl serde::ser::Serialize" else "loop {}"
                items.append(f"{head}{joined(conditions, ' where {}')} {{ {body} }}")
        for kind, bound in map(opened, opened(trait)[1]["bounds"]):
            required = kind == "trait_bound" and self.library.path(bound["trait"])
            required = required and required.replace("DeserializeOwned", "Deserialize<'de>")
            if required and self.library.item(bound["trait"]["id"]):
                self.collect(self.library.item(bound["trait"]["id"]), required, False, types, impls)
            elif required in BODIES:
                impls.append((required, filter(None, [BODIES[required]])))
                if required == "Eq" and "PartialEq" not in dict(impls):
                    impls.append(("PartialEq", [BODIES["PartialEq"]]))
        if of not in BLANKET:
            impls.append((of, items))

    # What types have.

    def use_impls(self, impls):
        traits = collections.defaultdict(list)
        for item in filter(self.is_shown, impls):
            # What no program can name has traits, too.
            with contextlib.suppress(Unreachable):
                inner, of = opened(item)[1], self.library.type(opened(item)[1]["for"])
                if inner["trait"] is None:
                    for child in self.library.shown_children(item):
                        with self.names(f"{of}::{child['name']}"):
                            self.use_member(child, f"<{of}>", of, self.library.scope(item), "of types")
                elif self.is_written(inner):
                    with self.names(f"{inner['trait']['path']} for {of}"):
                        scope = tuple(map(tuple, self.library.scope(item)))
                        bound = self.bound(item, inner["trait"]).replace("Self", of)
                        # What holds for every lifetime holds for this one.
                        traits[of, scope].append(re.sub(r"<&(?!')", "<&'static ", bound))
        for (of, scope), bounds in sorted(traits.items()):
            self.counts["traits of types"] += len(bounds)
            begin = f"fn f{joined(scope[0], '<{}>')}(a0: {of}) -> impl "
            said = [piece for piece in self.known if piece.startswith(begin)]
            bounds = [bound for bound in sorted(bounds) if not any(f" {bound} " in piece for piece in said)]
            if bounds:
                self.function("types with traits", scope, [of], f"impl {' + '.join(bounds)}", "a0")

    def is_shown(self, item: dict) -> bool:
        """Whether the documentation shows an `impl`, its type, and its trait with the types that it is given."""
        inner = opened(item)[1]
        types = [inner["for"]]
        if trait := inner["trait"]:
            arguments = (trait["args"] or {}).get("angle_bracketed", {}).get("args", [])
            types += [{"resolved_path": trait}, *(one["type"] for one in arguments if "type" in one)]
        return not is_hidden(item) and not any(map(self.library.is_hidden_type, types))

    def is_written(self, inner):
        """Whether programs rely on an implementation. Of those that the compiler finds, on what threads need."""
        name = inner["trait"]["path"].split("::")[-1]
        if inner["is_synthetic"]:
            is_generic = any("lifetime" not in parameter["kind"] for parameter in inner["generics"]["params"])
            return name in ("Send", "Sync") and not inner["is_negative"] and not is_generic
        return inner["blanket_impl"] is None and name not in UNWRITTEN

    def bound(self, item, trait):
        """An implemented trait with the types that are chosen for it, as far as programs can name them."""
        types = []
        for child in self.library.children(item):
            if "assoc_type" in child["inner"]:
                with contextlib.suppress(Unreachable):
                    types.append(f"{child['name']} = {self.library.type(opened(child)[1]['type'])}")
        return self.library.path(trait, types)

    def use_member(self, item, owner, own, scope, whose):
        """Uses what belongs to a type or a trait."""
        kind, inner = opened(item)
        path = f"{owner}::{item['name']}"
        if kind == "function":
            self.call(f"functions {whose}", item, path, own, scope)
        elif kind == "assoc_const":
            self.constant(f"constants {whose}", inner["type"], path, scope)
        elif inner["bounds"]:
            bounds = self.library.bounds(inner["bounds"]).replace("Self", own)
            self.function(f"types {whose}", scope, [path], f"impl {bounds}", "a0")

    def call(self, what, item, path, own="", outer=((), ())):
        inner = opened(item)[1]
        chosen = [one.split(":")[0].removeprefix("const ") for one in self.library.scope(item)[0] if one[0] != "'"]
        parameters, conditions = self.library.scope(item, outer)
        # An argument whose type has no path is left to inference, and such a result is dropped.
        inputs = [self.library.type_if_named(of) for _, of in inner["sig"]["inputs"]]
        arguments = joined(f"a{place}" if of else "loop {}" for place, of in enumerate(inputs))
        inputs = [of or "()" for of in inputs]
        output = self.library.type_if_named(inner["sig"]["output"]) if inner["sig"]["output"] else ""
        end = ";" if inner["sig"]["output"] and not output else ""
        if [name for name, _ in inner["sig"]["inputs"]][:1] == ["self"] and inputs[0][0] == "&":
            # A method borrows its result from `self`. Any other function has to say so.
            if re.search(r"&(?!')|'_", output) and inputs[0][1] != "'":
                inputs[0] = f"&'own {inputs[0][1:]}"
                parameters.insert(0, "'own")
            lifetime = inputs[0][1:].split(" ")[0]
            output = re.sub(r"&(?!')", f"&{lifetime} ", output).replace("'_", lifetime)
        if "'_" in own and inputs[:1] == ["Self"] == [output] and any("&" in one for one in inputs):
            # The result has the lifetime of `self`, which a function can elide only if no other argument has one.
            own = own.replace("'_", "'own")
            parameters.insert(0, "'own")
        text = lambda part: re.sub(r"\bSelf\b", own, part)
        call = f"{path}{joined(chosen, '::<{}>')}({arguments}){'.await' * inner['header']['is_async']}{end}"
        self.function(what, (parameters, map(text, conditions)), map(text, inputs), text(output), call, qualifier(inner))

    def constant(self, what, of, path, scope=((), ())):
        # A list may become longer.
        of, path = (of, path) if "array" not in of else ({"slice": of["array"]["type"]}, f"&{path}")
        of = f"{'&' * ('slice' in of)}{self.library.type(of)}"
        if qualified := re.match(r"<(.*?) as ", path):
            of = re.sub(r"\bSelf\b", qualified[1], of)
        if scope[0]:
            self.function(what, scope, [], re.sub(r"&(?!')", "&'static ", of), path)
        else:
            self.add(what, f"const _: {of} = {path};")

    def use_other_paths(self, crate):
        """Uses each path of the crate that nothing else names."""
        text = "\n".join([*self.pieces, *self.known])
        paths = set(re.findall(PATH, text))
        named = {path[: end.start()] for path in paths for end in re.finditer("::|$", path)}
        for number, paths in self.library.paths.items():
            item = self.library.item(number)
            for path in sorted(path for path in set(paths) - named if path.startswith(f"{crate}::")):
                if item and opened(item)[0] in ("enum", "struct"):
                    first = self.library.paths[number][0]
                    self.same("other paths", self.library.scope(item), own(item, path), own(item, first))
                else:
                    self.add("other paths", f"use {path} as _;")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
