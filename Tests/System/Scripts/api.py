"""Compares two dumps of swift-api-digester, reduced to what another package can use. The script `api` runs this.

That is the public API of FreshetCore and FreshetEngine, and every type that it names, directly or through other types.
A type counts with all its nested types. It may move to another module, if its users need no new import.
"""

import copy
import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Node = dict[str, Any]
# Top-level declarations, by their qualified names. Overloads share a name.
API = dict[str, list[Node]]

PRODUCT_MODULES = {"FreshetCore", "FreshetEngine"}
CHILD_KEYS = ("children", "accessors", "conformances")
QUALIFIED_NAME = re.compile(r"\bFreshet\w+\.\w+")


def walk(nodes: list[Node]) -> Iterator[Node]:
    for node in nodes:
        yield node
        for key in CHILD_KEYS:
            yield from walk(node.get(key, []))


def demangle(nodes: list[Node]) -> None:
    """Spells out the symbols, so that the types in them can be found and renamed."""
    fields = [(node, key) for node in walk(nodes) for key in ("usr", "superclassUsr") if key in node]
    symbols = "".join(re.sub("^s:", "$s", node[key]) + "\n" for node, key in fields)
    lines = subprocess.check_output(["swift", "demangle", "--compact"], input=symbols, text=True).splitlines()
    for (node, key), line in zip(fields, lines, strict=True):
        node[key] = re.sub(r"\(extension in \w+\):", "", line)
        node.pop("mangledName", None)
        # The digester ignores the type of a thrown error, but compares names.
        if node.get("throwing"):
            node["printedName"] += "".join(re.findall(r" throws\([\w.]+\)", line))


def read(folder: Path) -> API:
    """Returns the public declarations of all modules."""
    root = json.loads((folder / "api.json").read_text())["ABIRoot"]
    demangle([root])
    # The dump marks `package` declarations as internal. A conformance has the symbol of its protocol.
    hidden = {node["usr"] for node in walk([root]) if node.get("isInternal") and node.get("declKind") == "Protocol"}
    for node in walk([root]):
        for key in node.keys() & CHILD_KEYS:
            node[key] = [child for child in node[key] if not child.get("isInternal") and child.get("usr") not in hidden]
    api: API = {}
    for node in root["children"]:
        if node["kind"] != "Import":
            api.setdefault(f"{node['moduleName']}.{node['name']}", []).append(node)
    return api


def module_of(name: str) -> str:
    return name.partition(".")[0]


def without_other_extensions(api: API) -> API:
    """Leaves out the members that come neither from a type's own module nor from the product."""
    api = copy.deepcopy(api)
    for name, nodes in api.items():
        modules = PRODUCT_MODULES | {module_of(name), nodes[0]["moduleName"], None}
        for node in walk(nodes):
            if "children" in node:
                node["children"] = [child for child in node["children"] if child.get("moduleName") in modules]
    return api


def promised(api: API) -> API:
    """Returns the product's declarations and the types that they expose."""
    api = without_other_extensions(api)
    waiting = [name for name in api if any(node.get("moduleName") in PRODUCT_MODULES for node in walk(api[name]))]
    found: API = {}
    while waiting:
        name = waiting.pop()
        if name in api and name not in found:
            found[name] = api[name]
            waiting += QUALIFIED_NAME.findall(json.dumps(api[name]))
    return found


def is_reexported(old_name: str, new_name: str, folder: Path) -> bool:
    """Tells whether the imports that a program needed for the old type now give it the new one."""
    module, _, name = old_name.partition(".")
    imports = {module} if module in PRODUCT_MODULES else PRODUCT_MODULES | {module}
    program = "".join(f"import {each}\n" for each in sorted(imports))
    program += f"typealias Unqualified = {name}\ntypealias Qualified = {new_name}\n"
    command = ["swiftc", "-typecheck", "-I", str(folder), "-"]
    return subprocess.run(command, input=program, text=True, capture_output=True).returncode == 0


def with_old_names(new: API, old: API, folder: Path) -> API:
    """Gives each moved and re-exported type the name that it had in the release."""
    moved = {
        new_name: old_name
        for old_name in old.keys() - new.keys()
        for new_name in new.keys() - old.keys()
        if old[old_name][0]["name"] == new[new_name][0]["name"] and is_reexported(old_name, new_name, folder)
    }
    return json.loads(QUALIFIED_NAME.sub(lambda match: moved.get(match[0], match[0]), json.dumps(new)))


def breaks(digester: str, old: API, new: API) -> list[str]:
    """Returns the digester's findings for the declarations of `old`."""
    command = [digester, "-diagnose-sdk", "-compiler-style-diags", "-disable-fail-on-error"]
    command.append("-enable-remove-deprecated-check")
    with tempfile.TemporaryDirectory() as folder:
        for side, api in (("old", old), ("new", new)):
            children = [node for name in sorted(old) for node in api.get(name, [])]
            root = {"kind": "Root", "name": "API", "printedName": "API", "children": children}
            path = Path(folder, f"{side}.json")
            path.write_text(json.dumps({"ABIRoot": root}))
            command += ["-input-paths", str(path)]
        result = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if result.returncode != 0:
        sys.exit(f"error: swift-api-digester failed:\n{result.stdout}")
    return sorted(set(re.findall("API breakage: .*", result.stdout)))


def self_test(digester: str, old: API) -> None:
    """Removes a property from a type of each module, and fails unless each removal is found."""
    damaged = copy.deepcopy(old)
    removed: dict[str, str] = {}
    for name, (node, *_) in sorted(damaged.items()):
        properties = [child for child in node.get("children", []) if child.get("declKind") == "Var"]
        if properties and name.startswith("Freshet") and module_of(name) not in removed:
            node["children"].remove(properties[0])
            removed[module_of(name)] = f"{node['name']}.{properties[0]['name']}"
    if not removed.keys() > PRODUCT_MODULES:
        sys.exit("error: the API check does not see FreshetCore, FreshetEngine and the types that they expose")
    found = "\n".join(breaks(digester, old, damaged))
    for member in removed.values():
        if f"{member} has been removed" not in found:
            sys.exit(f"error: the API check would miss the removal of {member}")


def main(digester: str, release: str, old_folder: str, new_folder: str) -> None:
    old = promised(read(Path(old_folder)))
    self_test(digester, old)
    new = with_old_names(read(Path(new_folder)), old, Path(new_folder))
    exposed = sorted(name for name in old if name.startswith("Freshet") and module_of(name) not in PRODUCT_MODULES)
    print(f"The API of {release} exposes {len(exposed)} types of other modules: {', '.join(exposed)}.")
    if found := breaks(digester, old, without_other_extensions(new)):
        sys.exit("\n".join([*found, f"error: these changes break the public API of {release}"]))
    print(f"FreshetCore, FreshetEngine and those types keep the public API of {release}.")


if __name__ == "__main__":
    main(*sys.argv[1:])
