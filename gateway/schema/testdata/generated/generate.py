"""Records the schemas that generated code holds. Run it in this directory; see README.md."""

import base64
import importlib
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from google.protobuf import json_format
from google.protobuf.descriptor_pb2 import FileDescriptorProto, FileDescriptorSet

INTEROP = Path("../../../../cmd/dev/interop/clients/serdes")


def protoc(*args):
    outputs = [f"--python_out={out}", f"--csharp_out={out}", f"--descriptor_set_out={out}/set"]
    subprocess.run(["protoc", *outputs, *args], check=True)
    return FileDescriptorSet.FromString((out / "set").read_bytes())


def in_python(module):
    return importlib.import_module(f"{module}_pb2").DESCRIPTOR.serialized_pb


with tempfile.TemporaryDirectory() as directory:
    out = Path(directory)
    sys.path.insert(0, directory)
    if sys.argv[1] == "interop":
        complete = protoc(f"-I{INTEROP}", "--include_imports", "shop/address.proto", "shop/order.proto")
        files = [FileDescriptorProto.FromString(in_python(m)) for m in ("shop.address", "shop.order")]
        for name, descriptors in ("protoc", complete), ("python", FileDescriptorSet(file=files)):
            (INTEROP / f"shop/order.{name}.json").write_text(json_format.MessageToJson(descriptors, indent=None) + "\n")
        sys.exit()
    for name in "order", "user":
        complete = protoc("-I.", f"{name}.proto").file[0].SerializeToString()
        Path(f"{name}_protoc.txt").write_bytes(base64.b64encode(complete))
        Path(f"{name}_python.txt").write_bytes(base64.b64encode(in_python(name)))
        code = (out / f"{name.title()}.cs").read_text().split("string.Concat(")[1].split(")")[0]
        Path(f"{name}_csharp.txt").write_text("".join(re.findall('"(.*)"', code)))
    subprocess.run(["java", "-jar", sys.argv[1], "compile", "schema", "address.avsc", "customer.avsc", out], check=True)
    code = (out / "shop/Customer.java").read_text()
    Path("customer_java.txt").write_text(json.loads(re.search(r'\.parse\((".*")\);', code)[1]))
