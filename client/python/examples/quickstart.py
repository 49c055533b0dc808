import uuid

import bursar

usage = {"input_tokens": 2000, "output_tokens": 2000}  # one credit
with bursar.Admin() as admin, bursar.Client() as client:
    admin.sync_entities("quill", "py-shop", {"plan": "trial"})  # sign up
    for _ in range(4):
        decision = client.check(entities=["py-shop"], model="demo", usage=usage)
        if not decision["allowed"]:
            print("refused:", decision["message"])
            break
        print("allowed")  # call the model here
        client.ingest([{"id": str(uuid.uuid4()), "entities": ["py-shop"], "model": "demo", "usage": usage}])
