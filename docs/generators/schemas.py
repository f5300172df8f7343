"""Generates the JSON Schemas of scenario and study files, which the package ships."""

from collections.abc import Iterable
from typing import Any

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from tclearn.config.scenario import Scenario
from tclearn.config.schema.short_forms import KEYS_OF_PROTOCOL
from tclearn.studies.definition.schema import Study


def scenario_schema() -> dict[str, Any]:
    """Return the JSON Schema of a scenario file, for editors."""
    schema = Scenario.model_json_schema(schema_generator=_SchemaWithoutNull)
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        **schema,
        **_allow_paths(schema["properties"]),
    }


def study_schema() -> dict[str, Any]:
    """Return the JSON Schema of a study file, for editors."""
    schema = Study.model_json_schema(schema_generator=_SchemaWithoutNull)
    scenario = Scenario.model_json_schema(schema_generator=_SchemaWithoutNull)
    definitions = scenario.pop("$defs")
    keys = {key: value for key, value in scenario["properties"].items() if key != "scenario"}
    about = schema["properties"]["scenario"]["description"]
    schema["properties"]["scenario"] = {
        "type": "object",
        "description": about,
        "default": {},
        "additionalProperties": False,
        "properties": keys,
        **_allow_paths(keys),
    }
    schema |= _allow_paths(schema["properties"] | keys)
    schema["$defs"] = {**definitions, **schema.get("$defs", {})}
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", **schema}


class _SchemaWithoutNull(GenerateJsonSchema):
    """Omits null, which no file may contain: a key without a value is absent."""

    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        """Describe an optional field by its type when present."""
        return self.generate_inner(schema["schema"])

    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        """Omit the default of an optional field if it is None."""
        json_schema = super().default_schema(schema)
        return {
            key: json_schema[key]
            for key in json_schema
            if key != "default" or json_schema[key] is not None
        }


def _allow_paths(roots: Iterable[str]) -> JsonSchemaValue:
    """Return the part of a JSON Schema that lets an editor pass keys such as `network.loss`."""
    return {"patternProperties": {rf"^({'|'.join((*roots, *KEYS_OF_PROTOCOL))})(\.|$)": {}}}
