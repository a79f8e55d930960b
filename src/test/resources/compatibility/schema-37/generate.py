#!/usr/bin/env python3
"""Writes this fixture with a built checkout of Kintsugi. See README.md."""
import hashlib, json, os, re, shutil, subprocess, sys, tempfile, time
import urllib.error, urllib.request
import boto3

checkout = os.path.abspath(sys.argv[1])
output = os.path.dirname(os.path.abspath(__file__))
data = tempfile.mkdtemp(prefix="kintsugi-fixture-")
os.chdir(data)
CWD = "/proc/self/cwd/"
node = None


def start(**journal):
    global node, url, endpoint, s3
    verticles = json.load(open(checkout + "/verticles.json"))
    verticles["verticles"]["journal"]["config"] = journal
    json.dump(verticles, open("verticles.json", "w"))
    node = subprocess.Popen(
        [checkout + "/bin/kintsugi", "dev", "--data", data, "--config", "kintsugi.toml",
         "--verticles", "verticles.json", "--http-port", "0", "--s3-port", "0"],
        stdout=open("log", "w"), stderr=subprocess.STDOUT)
    def ready():
        assert node.poll() is None, open("log").read()
        return re.search(r"ready http=(\S+) s3=(\S+)", open("log").read())
    url, endpoint = until(ready).groups()
    s3 = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1",
                      aws_access_key_id="kintsugi", aws_secret_access_key="kintsugi-secret")


def stop():
    node.terminate()
    node.wait()


def until(condition):
    for _ in range(900):
        if result := condition():
            return result
        time.sleep(0.2)
    raise TimeoutError("see " + data + "/log")


def rest(method, path, /, **body):
    request = urllib.request.Request(
        url + path, json.dumps(body).encode() if body else None,
        {"Content-Type": "application/json"}, method=method)
    try:
        return json.loads(urllib.request.urlopen(request).read() or "{}").get("data")
    except urllib.error.HTTPError as error:
        raise RuntimeError(f"{method} {path}: {error.read()}") from error


def content(seed, size):
    """Compressible, with a prime period so that misplaced blocks are detected."""
    return (hashlib.shake_128(seed.encode()).digest(251) * (size // 251 + 1))[:size]


def attributes():
    return dict(ContentType="image/png", CacheControl="max-age=7", Metadata={"owner": "fixture"})


def put(bucket, key, size):
    extra = {} if bucket.startswith("tree") else attributes()
    return s3.put_object(Bucket=bucket, Key=key, Body=content(key + str(size), size), **extra)


def upload(bucket, key, *sizes):
    name = dict(Bucket=bucket, Key=key)
    name["UploadId"] = s3.create_multipart_upload(**name, **attributes())["UploadId"]
    parts = [dict(PartNumber=number, ETag=s3.upload_part(
        **name, PartNumber=number, Body=content(key + str(size), size))["ETag"])
        for number, size in enumerate(sizes, 1)]
    return name, parts


def cli(*arguments):
    subprocess.check_call([checkout + "/bin/kintsugi", "--url", url, *arguments])


def workload(phase):
    """Runs twice, so that every kind of record is both in the snapshot and in later changes."""
    plain, locked, tree = (name + "-" + phase for name in ("plain", "locked", "tree"))
    s3.create_bucket(Bucket=plain)
    rest("PUT", "/api/v1/buckets/" + plain, layout=dict(k=2, m=1))
    s3.put_bucket_ownership_controls(
        Bucket=plain, OwnershipControls=dict(Rules=[dict(ObjectOwnership="ObjectWriter")]))
    s3.put_public_access_block(
        Bucket=plain, PublicAccessBlockConfiguration=dict(BlockPublicAcls=False))
    s3.put_bucket_acl(Bucket=plain, ACL="authenticated-read")
    s3.put_bucket_policy(Bucket=plain, Policy=json.dumps(dict(Version="2012-10-17", Statement=[dict(
        Effect="Allow", Principal="*", Action="s3:GetObject",
        Resource=f"arn:aws:s3:::{plain}/packed")])))
    s3.put_bucket_tagging(Bucket=plain, Tagging=dict(TagSet=[dict(Key="phase", Value=phase)]))
    s3.put_bucket_cors(Bucket=plain, CORSConfiguration=dict(
        CORSRules=[dict(AllowedMethods=["GET"], AllowedOrigins=["https://example.com"])]))
    s3.put_bucket_lifecycle_configuration(Bucket=plain, LifecycleConfiguration=dict(Rules=[dict(
        ID="old", Status="Enabled", Expiration=dict(Days=30),
        Filter=dict(And=dict(Prefix="tmp/", Tags=[dict(Key="expire", Value="yes")])))]))
    for key, size in [("empty", 0), ("packed", 3000), ("striped", 300_001), ("tagged", 10),
                      ("overwritten", 20), ("overwritten", 10), ("deleted", 30)]:
        put(plain, key, size)
    s3.delete_object(Bucket=plain, Key="deleted")
    s3.put_object_tagging(
        Bucket=plain, Key="tagged", Tagging=dict(TagSet=[dict(Key="color", Value="red")]))
    s3.put_object_acl(Bucket=plain, Key="tagged", ACL="public-read")
    for key, size in ("encrypted-packed", 100), ("encrypted-striped", 132_000):
        s3.put_object(Bucket=plain, Key=key, Body=content(key, size), ServerSideEncryption="AES256",
                      **attributes())
    name, parts = upload(plain, "multipart", 5 << 20, 1234)
    s3.complete_multipart_upload(**name, MultipartUpload=dict(Parts=parts))
    upload(plain, "open", 140_000)

    s3.create_bucket(Bucket=locked, ObjectLockEnabledForBucket=True)
    s3.put_bucket_encryption(Bucket=locked, ServerSideEncryptionConfiguration=dict(
        Rules=[dict(ApplyServerSideEncryptionByDefault=dict(SSEAlgorithm="AES256"))]))
    put(locked, "document", 100)
    purged = put(locked, "document", 200)["VersionId"]
    s3.delete_object(Bucket=locked, Key="document", VersionId=purged)
    put(locked, "held", 300)
    s3.put_object_legal_hold(Bucket=locked, Key="held", LegalHold=dict(Status="ON"))
    s3.put_object_lock_configuration(Bucket=locked, ObjectLockConfiguration=dict(
        ObjectLockEnabled="Enabled", Rule=dict(DefaultRetention=dict(Mode="GOVERNANCE", Days=30))))
    put(locked, "document", 400)
    put(locked, "hidden", 500)
    s3.delete_object(Bucket=locked, Key="hidden")
    name, parts = upload(locked, "multipart", 2000)
    s3.complete_multipart_upload(**name, MultipartUpload=dict(Parts=parts))

    rest("PUT", "/api/v1/trees/" + tree, writes=True, sources=[dict(origin="files-" + phase)])
    s3.put_object(Bucket=tree, Key="a/file", Body=content("file", 600), **attributes())


def access():
    """State that only the database holds."""
    rest("POST", "/api/v1/users", name="ann")
    key, revoked = (rest("POST", "/api/v1/keys", user="ann", grants={"plain-*": "read"})
                    for _ in range(2))
    rest("DELETE", "/api/v1/keys/" + revoked.get("id", revoked["access_key"]))
    token = rest("POST", "/api/v1/tokens", user="ann", grants={"plain-*": "read"})
    with open("secret", "w") as secret:
        secret.write("fixture-signing-secret")
    cli("channels", "add", "ops", "--type", "webhook", "--endpoint", "https://hooks.invalid/x",
        "--secret-file", "secret", "--min-severity", "critical")
    cli("rules", "add", "busy", "--metric", "objects_total", "--above", "1e15")
    s3.create_bucket(Bucket="backing")
    put("backing", "files/a", 10)
    rest("POST", "/api/v1/origins", id="remote", origin_type="s3", role="files",
         bucket="backing", prefix="files", endpoint=endpoint, path_style=True,
         credentials=dict(access_key="kintsugi", secret_key="kintsugi-secret"))
    with open(output + "/credentials.json", "w") as credentials:
        json.dump(dict(key=key, revoked=revoked, token=token), credentials, indent=2)


def describe(bucket, key, **version):
    got = s3.get_object(Bucket=bucket, Key=key, **version)
    return [hashlib.sha256(got["Body"].read()).hexdigest(), got["ContentType"],
            got.get("CacheControl", "null"), got["Metadata"].get("owner", "null")]


def inventory():
    for bucket in (b["Name"] for b in s3.list_buckets()["Buckets"]):
        if bucket.startswith("tree"):
            for file in s3.list_objects_v2(Bucket=bucket)["Contents"]:
                yield ["file", bucket, file["Key"], *describe(bucket, file["Key"])]
            continue
        listed = s3.list_object_versions(Bucket=bucket)
        for v in listed.get("Versions", []):
            yield ["version", bucket, v["Key"], v["VersionId"], str(v["IsLatest"]).lower(),
                   v["ETag"], *describe(bucket, v["Key"], VersionId=v["VersionId"])]
        for v in listed.get("DeleteMarkers", []):
            yield ["marker", bucket, v["Key"], v["VersionId"], str(v["IsLatest"]).lower()]
        for u in s3.list_multipart_uploads(Bucket=bucket).get("Uploads", []):
            yield ["upload", bucket, u["Key"], u["UploadId"],
                   hashlib.sha256(content("open140000", 140_000)).hexdigest(),
                   "image/png", "max-age=7", "fixture"]


def uri():
    return open("postgres.uri").read().strip()


with open("kintsugi.toml", "w") as config:
    # Garbage must not expire, however old the fixture gets.
    config.write('[collect]\ngrace = "36500d"\n\n')
    for name in "disk-1", "disk-2", "disk-3", "files-before", "files-after":
        os.makedirs("origins/" + name)
        role = "files" if name.startswith("files") else "shards"
        config.write(f'[[origins]]\nid = "{name}"\norigin_type = "local"\nrole = "{role}"\n'
                     f'path = "{CWD}origins/{name}"\n\n')
try:
    start()
    rest("PUT", "/admin/policy/heal", max_concurrent_heals=3,
         priority_mapping=dict(standard_buckets="Low"))
    workload("before")
    access()
    stop()
    # After a restart, the first change triggers a snapshot of everything so far.
    start(snapshotBytes=1, maintenanceMillis=1370)
    rest("PATCH", "/api/v1/pool", strategy="LeastLoaded")
    until(lambda: "snapshot written" in open("log").read())
    time.sleep(3)
    stop()
    start()
    workload("after")
    rest("PUT", "/admin/policy/scan", bandwidth_limit_mbps=77, default_scan_interval="300d")
    with open(output + "/objects.tsv", "w") as objects:
        objects.writelines(sorted("\t".join(row) + "\n" for row in inventory()))
    time.sleep(5)
    # Killing the node leaves PostgreSQL running, with a catalog that no longer changes.
    node.kill()
    node.wait()
    dump = subprocess.check_output(
        ["pg_dump", "--no-owner", "--no-privileges", "--column-inserts", uri()], text=True)
    os.kill(int(open("postgres/data/postmaster.pid").readline()), 2)
    with open("catalog.sql", "w") as catalog:
        catalog.write(re.sub(r"(?m)^\\(un)?restrict .*\n", "", dump))
    subprocess.check_call(["tar", "--format=pax", "--owner=0", "--group=0",
                           "--exclude=ballast", "-czf",
                           output + "/data.tar.gz", "catalog.sql", "cluster.key", "kintsugi.toml",
                           "origins"])
finally:
    stop()
