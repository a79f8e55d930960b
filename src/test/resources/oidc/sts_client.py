"""Uses temporary keys as an application does. The arguments are the endpoint and an identity token."""
import json, os, sys, time, urllib.request
import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

endpoint, identity_token = sys.argv[1:]
session = boto3.Session(region_name="us-east-1")


def client(service, key=None, signature=None):
    names = {"aws_access_key_id": "AccessKeyId", "aws_secret_access_key": "SecretAccessKey", "aws_session_token": "SessionToken"}
    return session.client(service, endpoint_url=endpoint, config=Config(signature_version=signature),
                          **{name: key[field] for name, field in names.items() if key})


def fails(code, call, **arguments):
    try:
        call(**arguments)
    except ClientError as error:
        assert error.response["Error"]["Code"] == code, error.response
    else:
        raise AssertionError(f"{call.__name__} did not fail with {code}")


def post_form(s3, key):
    form = s3.generate_presigned_post("shared", key)
    parts = [f'name="{name}"\r\n\r\n{value}' for name, value in form["fields"].items()] + ['name="file"; filename="f"\r\n\r\nform']
    body = "".join(f"--b\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--b--\r\n"
    urllib.request.urlopen(urllib.request.Request(form["url"], body.encode(), {"Content-Type": "multipart/form-data; boundary=b"}))


role = {"RoleArn": "arn:aws:iam::123456789012:role/any", "RoleSessionName": "test"}
sts = client("sts")
key = sts.assume_role(DurationSeconds=900, **role)["Credentials"]
assert abs(key["Expiration"].timestamp() - time.time() - 900) < 120
s3 = client("s3", key)
s3.put_object(Bucket="shared", Key="a/1", Body=b"one")
fails("AccessDenied", s3.list_objects_v2, Bucket="private")
for signature in "s3v4", "s3":
    signer = client("s3", key, signature)
    url = signer.generate_presigned_url("get_object", {"Bucket": "shared", "Key": "a/1"})
    assert urllib.request.urlopen(url).read() == b"one"
    post_form(signer, "b/" + signature)
    assert signer.get_object(Bucket="shared", Key="b/" + signature)["Body"].read() == b"form"

# The policy allows more than the parent may do, and less.
policy = json.dumps({"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "s3:*", "Resource": ["arn:aws:s3:::shared/a/*", "arn:aws:s3:::private*"]}]})
narrow_key = sts.assume_role(Policy=policy, **role)["Credentials"]
narrow = client("s3", narrow_key)
narrow.get_object(Bucket="shared", Key="a/1")
fails("AccessDenied", narrow.get_object, Bucket="shared", Key="b/s3")
fails("AccessDenied", narrow.copy_object, Bucket="shared", Key="a/2", CopySource="shared/b/s3")
fails("AccessDenied", narrow.list_objects_v2, Bucket="private")

fails("AccessDenied", client("sts", narrow_key).assume_role, **role)
fails("InvalidToken", client("s3", {**narrow_key, "SessionToken": key["SessionToken"]}).list_buckets)
fails("InvalidAccessKeyId", client("s3", {**key, "SessionToken": None}).list_buckets)
fails("SignatureDoesNotMatch", client("s3", {**key, "SecretAccessKey": "wrong"}).list_buckets)
wrong = {"AccessKeyId": os.environ["AWS_ACCESS_KEY_ID"], "SecretAccessKey": "wrong", "SessionToken": None}
fails("SignatureDoesNotMatch", client("sts", wrong).assume_role, **role)
fails("InvalidClientTokenId", client("sts", {**wrong, "AccessKeyId": "nobody"}).assume_role, **role)
fails("MalformedPolicyDocument", sts.assume_role, Policy="{}", **role)

web = sts.assume_role_with_web_identity(WebIdentityToken=identity_token, Policy=policy, **role)
assert web["SubjectFromWebIdentityToken"] == "ann"
external = client("s3", web["Credentials"])
external.put_object(Bucket="shared", Key="a/3", Body=b"three")
acl = external.get_object_acl(Bucket="shared", Key="a/3")
assert acl["Owner"]["ID"] == "oidc:ann", acl
external.put_object_acl(Bucket="shared", Key="a/3", AccessControlPolicy={"Owner": acl["Owner"], "Grants": acl["Grants"]})
fails("AccessDenied", external.get_object, Bucket="shared", Key="b/s3")
fails("AccessDenied", external.list_objects_v2, Bucket="private")
fails("InvalidIdentityToken", sts.assume_role_with_web_identity, WebIdentityToken=identity_token[:-8], **role)
