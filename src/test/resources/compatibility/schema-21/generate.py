#!/usr/bin/env python3
"""Writes this fixture with a built checkout of Kintsugi. See README.md."""
import glob, hashlib, json, os, re, shutil, subprocess, sys, tempfile, time
import urllib.error, urllib.request
import boto3

checkout = os.path.abspath(sys.argv[1])
output = os.path.dirname(os.path.abspath(__file__))
data = tempfile.mkdtemp(prefix="kintsugi-fixture-")
os.chdir(data)
CWD = "/proc/self/cwd/"
node = None


def start(**journal):
    global node, url, s3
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
    for _ in range(200):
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


def add_origin(name, **settings):
    os.makedirs("origins/" + name)
    rest("POST", "/api/v1/origins", id=name, origin_type="local", path=CWD + "origins/" + name,
         **settings)


def shard_files(origin="disk-*"):
    return {path for path in glob.glob(f"origins/{origin}/**", recursive=True)
            if re.search(r"/\w{32}\.\d\d\.\w{32}$", path)}


def workload(phase):
    """Runs twice, so that every kind of record is both in the snapshot and in later changes."""
    plain, versioned, tree = (name + "-" + phase for name in ("plain", "versioned", "tree"))
    add_origin("disk-" + phase, cost_per_gb=0.25, priority=7, weight=2, domain="rack-" + phase,
               reserve_bytes=4096, capacity=10**12, size_threshold=10**9)
    add_origin("drained-" + phase)
    rest("PUT", "/api/v1/buckets/" + plain, layout=dict(k=3, m=2), on_shortage="refuse",
         strategy="RoundRobin", **{"class": "important"})
    rest("PUT", "/api/v1/buckets/" + versioned, layout=dict(k=2, m=1))
    s3.create_bucket(Bucket="deleted")
    s3.delete_bucket(Bucket="deleted")
    for key, size in [("empty", 0), ("packed", 3000), ("ü/日本 %&", 77), ("striped", 900_001),
                      ("overwritten", 200_000), ("overwritten", 10), ("deleted", 200_000)]:
        put(plain, key, size)
    s3.delete_object(Bucket=plain, Key="deleted")
    put(versioned, "document", 100)
    rest("PUT", "/api/v1/buckets/" + versioned, versioning="Enabled")
    put(versioned, "document", 150_000)
    purged = put(versioned, "document", 300)["VersionId"]
    put(versioned, "document", 400)
    s3.delete_object(Bucket=versioned, Key="document", VersionId=purged)
    put(versioned, "hidden", 500)
    s3.delete_object(Bucket=versioned, Key="hidden")
    name, parts = upload(plain, "multipart", 5 << 20, 1234)
    s3.complete_multipart_upload(**name, MultipartUpload=dict(Parts=parts))
    upload(plain, "open", 140_000)
    s3.abort_multipart_upload(**upload(plain, "aborted", 2000)[0])

    drained = "/api/v1/origins/drained-" + phase
    rest("POST", drained + "/drain", action="start")
    until(lambda: rest("GET", drained + "/drain")["state"] == "drained")
    if phase == "after":
        rest("DELETE", drained)

    existing = shard_files()
    put(plain, "healed", 300_000)
    time.sleep(1)
    os.remove(min(shard_files() - existing))
    scan = rest("POST", "/admin/scan/start", strategy=dict(
        type="Full", mode="Deep", scope=dict(buckets=[plain])), priority="High")["scan_id"]
    until(lambda: rest("GET", f"/admin/scan/{scan}/status")["status"] == "Completed")
    heal = rest("POST", "/admin/heal/request", bucket=plain, object="healed")["heal_request_id"]
    until(lambda: rest("GET", f"/admin/heal/{heal}/status")["status"] == "Completed")

    online, offline = "files-" + phase, "offline-" + phase
    add_origin(online, role="files")
    add_origin(offline, role="files")
    add_origin("spare-" + phase, role="files")
    os.mkdir(f"origins/{online}/photos")
    rest("PUT", "/api/v1/trees/deleted", sources=[dict(origin=online)])
    rest("DELETE", "/api/v1/trees/deleted")
    rest("PUT", "/api/v1/trees/" + tree, writes=True, replication_factor=2, conflicts="newest",
         mirror="heal", verify="40d", bandwidth_limit_mbps=33,
         sources=[dict(origin=online, path="photos", priority=1), dict(origin=offline, priority=2),
                  dict(origin="spare-" + phase, priority=3)])
    for key in ("a/kept", "overwritten", "deleted"):
        put(tree, key, 600)
    rest("POST", f"/api/v1/trees/{tree}/verify")
    time.sleep(3)
    # Changes that an offline source misses stay pending in the catalog.
    shutil.rmtree("origins/" + offline)
    rest("POST", f"/api/v1/origins/{offline}/check")
    put(tree, "overwritten", 700)
    s3.delete_object(Bucket=tree, Key="deleted")
    journaled.extend(["/api/v1/buckets/" + plain, "/api/v1/buckets/" + versioned,
                      "/api/v1/trees/" + tree, f"/api/v1/trees/{tree}/pending",
                      "/api/v1/origins/disk-" + phase, "/api/v1/origins/" + online])
    catalog_only.extend([f"/admin/scan/{scan}/status", f"/admin/heal/{heal}/status",
                         f"/api/v1/trees/{tree}/verify"])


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


VOLATILE = set("""
    avg_latency_ms backends braked breakers completed_at consecutive_failures ejections ended_at
    failures_in_row fall flags forced_until free_bytes free_inodes health healthy last_check
    last_errors latency_p50_ms latency_p99_ms marker measured next next_probe probes reason rise
    started_at successes_in_row total_bytes transitions used work writable""".split())


def stable(value):
    """Removes nulls, and fields that depend on the time or the machine."""
    if isinstance(value, dict):
        return {k: stable(v) for k, v in value.items() if v is not None and k not in VOLATILE}
    return [stable(v) for v in value] if isinstance(value, list) else value


def uri():
    return open("postgres.uri").read().strip()


with open("kintsugi.toml", "w") as config:
    # Garbage must not expire, however old the fixture gets.
    config.write('[collect]\ngrace = "36500d"\n\n')
    for disk in range(1, 6):
        os.makedirs(f"origins/disk-{disk}")
        config.write(f'[[origins]]\nid = "disk-{disk}"\norigin_type = "local"\n'
                     f'path = "{CWD}origins/disk-{disk}"\n\n')
journaled = ["/admin/policy/scan", "/admin/policy/heal", "/api/v1/pool"]
catalog_only = []
try:
    start(snapshotBytes=1, tendMillis=1370)
    rest("PUT", "/admin/policy/heal", max_concurrent_heals=3,
         rebuild_after="7h", emergency_heal_timeout="9m",
         priority_mapping=dict(standard_buckets="Low"))
    workload("before")
    stop()
    # After a restart, the first change triggers a snapshot of everything so far.
    start(snapshotBytes=1, tendMillis=1370)
    rest("PATCH", "/api/v1/pool", strategy="LeastLoaded", replication_factor=2,
         health_check_interval="17s", min_healthy_backends=2)
    until(lambda: "snapshot" in open("log").read())
    time.sleep(2)
    stop()
    start()
    workload("after")
    rest("PUT", "/admin/policy/scan", bandwidth_limit_mbps=77, concurrent_scanners=3,
         default_scan_mode="Quick", default_scan_interval="300d", deep_scan_probability=0.25,
         priority_buckets=["plain-before"])
    rest("POST", "/api/v1/origins/disk-1/health", state="healthy", **{"for": "29d"})
    rest("POST", "/api/v1/collection/run", believe=None)
    with open(output + "/objects.tsv", "w") as objects:
        objects.writelines(sorted("\t".join(row) + "\n" for row in inventory()))
    for name, paths in ("journaled", journaled), ("catalog-only", catalog_only):
        with open(f"{output}/rest-{name}.json", "w") as responses:
            json.dump({path: stable(rest("GET", path)) for path in paths}, responses, indent=2)
    time.sleep(5)
    # Killing the node leaves PostgreSQL running, with a catalog that no longer changes.
    node.kill()
    node.wait()
    dump = subprocess.check_output(
        ["pg_dump", "--no-owner", "--no-privileges", "--column-inserts", uri()], text=True)
    os.kill(int(open("postgres/data/postmaster.pid").readline()), 2)
    with open("catalog.sql", "w") as catalog:
        catalog.write(re.sub(r"(?m)^\\(un)?restrict .*\n", "", dump))
    subprocess.check_call(["tar", "--format=pax", "--owner=0", "--group=0", "-czf",
                           output + "/data.tar.gz", "catalog.sql", "cluster.key", "kintsugi.toml",
                           "origins"])
finally:
    stop()
