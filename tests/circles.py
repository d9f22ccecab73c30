#!/usr/bin/python3
"""Finds circles between object files: parts that need each other can only be read, tested and replaced together.

    circles.py BUILD FOLDER...

What a file needs is taken from the symbols of its object file, so that comments and unused declarations count for nothing."""

import collections
import pathlib
import subprocess
import sys


def read_symbols(objects: list[pathlib.Path]) -> tuple[dict[str, set[pathlib.Path]], dict[pathlib.Path, set[str]]]:
    """Who defines each global symbol, and what each file leaves to others."""
    defined: dict[str, set[pathlib.Path]] = collections.defaultdict(set)
    needed: dict[pathlib.Path, set[str]] = collections.defaultdict(set)
    listing = subprocess.run(["nm", "--portability", "--print-file-name", *objects], check=True, capture_output=True, text=True).stdout
    for line in listing.splitlines():
        file, name, kind, *_ = line.split()
        path = pathlib.Path(file.removesuffix(":"))
        if kind == "U":
            needed[path].add(name)
        elif kind.isupper():
            defined[name].add(path)
    return defined, needed


def reached(arrows: dict[pathlib.Path, set[pathlib.Path]], start: pathlib.Path) -> set[pathlib.Path]:
    seen: set[pathlib.Path] = set()
    waiting = [start]
    while waiting:
        for path in arrows[waiting.pop()] - seen:
            seen.add(path)
            waiting.append(path)
    return seen


def main(build: str, folders: list[str]) -> int:
    # A build folder keeps the objects of files that have moved or gone.
    objects = [path for folder in folders for path in pathlib.Path(build, folder).rglob("*.o")
               if path.name != "main.o" and path.relative_to(build).with_suffix(".c").exists()]
    defined, needed = read_symbols(objects)
    arrows = {path: {other for name in needed[path] for other in defined.get(name, set())} - {path} for path in objects}
    behind = {path: reached(arrows, path) for path in objects}
    in_circles = sorted(path for path in objects if path in behind[path])
    for path in in_circles:
        for other in sorted(arrows[path]):
            if path in behind[other]:
                names = sorted(name for name in needed[path] if other in defined.get(name, set()))
                print(f"{path.relative_to(build).with_suffix('.c')} needs {other.relative_to(build).with_suffix('.c')}: {', '.join(names)}")
    print(f"circles: files={len(objects)} in_circles={len(in_circles)}")
    return 1 if in_circles or not objects else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
