# SPDX-License-Identifier: Apache-2.0
"""Compares Datum's verdicts with the official test suite, and with Python's jsonschema.

  compare_test.py VERDICTS SUITE SCHEMASTORE

VERDICTS is the program of this folder. The others are checkouts of JSON-Schema-Test-Suite and of
SchemaStore. It needs the packages jsonschema[format-nongpl], regex and ruamel.yaml.
"""

import functools
import json
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import jsonschema
import referencing
import regex
from jsonschema_specifications import REGISTRY
from ruamel.yaml import YAML

DRAFTS = {"draft4": jsonschema.Draft4Validator, "draft6": jsonschema.Draft6Validator,
          "draft7": jsonschema.Draft7Validator, "draft2019-09": jsonschema.Draft201909Validator,
          "draft2020-12": jsonschema.Draft202012Validator}
FORMATS = ["date", "time", "date-time", "email", "hostname", "ipv4", "ipv6", "uri", "uuid"]


def ask(schema, places, values):
    job = {"schema": str(schema), "places": places, "values": [json.dumps(one) for one in values]}
    return json.loads(subprocess.check_output(sys.argv[1], input=json.dumps(job), text=True))


def compare_suite(suite, places, file):
    places = {**places, "http://localhost:1234/": str(suite / "remotes")}
    wrong = 0
    for draft, validator in DRAFTS.items():
        right = 0
        for path in sorted((suite / "tests" / draft).glob("*.json")):
            for group in json.loads(path.read_text()):
                schema, cases = group["schema"], group["tests"]
                if isinstance(schema, dict):
                    schema = {"$schema": validator.META_SCHEMA["$schema"], **schema}
                file.write_text(json.dumps(schema))
                got = ask(file, places, [case["data"] for case in cases])
                if isinstance(got, str):
                    print(f"refused, with {len(cases)} cases: {draft}/{path.name}: {got}")
                    continue
                for case, mistake in zip(cases, got, strict=True):
                    if case["valid"] == (not mistake):
                        right += 1
                    else:
                        wrong += 1
                        print(f"WRONG {draft}: {group['description']}: {case['description']}")
        print(f"{draft}: {right} right")
        assert right > 500
    return wrong


def read_sample(path):
    parse = {".json": json.loads, ".toml": tomllib.loads}.get(path.suffix, YAML(typ="safe").load)
    return json.loads(json.dumps(parse(path.read_text("utf-8-sig")), default=str))


def compare_store(store, places):
    folder = store / "src/schemas/json"
    schemas = {path: json.loads(path.read_text()) for path in sorted(folder.glob("*.json"))}
    places = {**places, **{f"https://{at}.schemastore.org/": str(folder) for at in ("www", "json")}}

    @functools.cache
    def retrieve(address):
        schema = schemas[folder / (address.rsplit("/")[-1].removesuffix(".json") + ".json")]
        return referencing.Resource.from_contents(schema, referencing.jsonschema.DRAFT7)

    taken = same = wrong = 0
    for path, schema in schemas.items():
        samples = {one: read_sample(one) for one in sorted(store.glob(f"src/*test/{path.stem}/*"))}
        got = ask(path, places, samples.values())
        if isinstance(got, str):
            print(f"refused: {path.name}: {got}")
            continue
        taken += 1
        kind = jsonschema.validators.validator_for(schema)
        formats = [] if "/draft/" in schema.get("$schema", "") else FORMATS
        oracle = kind(schema, registry=referencing.Registry(retrieve=retrieve),
                      format_checker=jsonschema.FormatChecker(formats))
        for (sample, value), mistake in zip(samples.items(), got, strict=True):
            try:
                is_valid = oracle.is_valid(value)
            except (referencing.exceptions.Unresolvable, regex.error):
                print(f"jsonschema has no verdict on {sample.relative_to(store)}")
                continue
            if is_valid == (not mistake):
                same += 1
            else:
                wrong += 1
                print(f"WRONG {sample.relative_to(store)}: {mistake}")
    print(f"SchemaStore: {taken} of {len(schemas)} taken, {same} of {same + wrong} samples agree")
    assert taken >= 0.95 * len(schemas) > 0
    return wrong


def main():
    # Python's own module lacks \p and JavaScript's named groups.
    jsonschema._keywords.re = jsonschema._utils.re = regex
    with tempfile.TemporaryDirectory() as temporary:
        places = {address: f"{temporary}/{number}" for number, address in enumerate(REGISTRY)}
        for address, file in places.items():
            Path(file).write_text(json.dumps(REGISTRY.contents(address)))
        wrong = compare_suite(Path(sys.argv[2]), places, Path(temporary, "schema.json"))
        return wrong + compare_store(Path(sys.argv[3]), places) > 0


if __name__ == "__main__":
    sys.exit(main())
