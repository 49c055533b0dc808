"""Makes the put on each line of its input with the Python client, and writes a line with the outcome."""

import json
import sys

import httpx

import bursar

with httpx.Client() as http:
    for line in sys.stdin:
        call = json.loads(line)
        admin = bursar.Admin(call["endpoint"], call["token"], http=http)
        put = getattr(admin, call["operation"].replace("-", "_"))
        try:
            outcome = {"body": put(*call["ids"], call["body"], create_only=call["create_only"])}
        except bursar.AlreadyExistsError:
            outcome = {"exists": True}
        except bursar.ProblemError as error:
            outcome = {"refusal": str(error)}
        print(json.dumps(outcome), flush=True)
