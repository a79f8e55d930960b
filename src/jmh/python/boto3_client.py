"""The boto3 client of `bin/bench everyday`. It stays running, so that Python's start is not timed.

Each line of input is a JSON array of a function and its arguments, and gets one line of JSON back.
The endpoint and the key come from the environment.
"""
import json
import os
import sys

import boto3
import botocore.config

ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
s3 = boto3.client("s3", endpoint_url=ENDPOINT,
                  config=botocore.config.Config(retries={"max_attempts": 0}, signature_version="s3v4"))
sts = boto3.client("sts", endpoint_url=ENDPOINT, config=botocore.config.Config(retries={"max_attempts": 0}))


def put_and_get(bucket, keys, size):
    body = os.urandom(size)
    for key in keys:
        s3.put_object(Bucket=bucket, Key=key, Body=body)
        if s3.get_object(Bucket=bucket, Key=key)["Body"].read() != body:
            raise ValueError(f"{key} came back with other content")


def copy(source, key, bucket):
    s3.copy({"Bucket": source, "Key": key}, bucket, key + ".copy")


def presign(bucket, key):
    return s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key}).removeprefix(ENDPOINT)


def form_fields(bucket, key):
    return s3.generate_presigned_post(bucket, key)["fields"]


def assume_role(count):
    for _ in range(count):
        sts.assume_role(RoleArn="arn:aws:iam::000000000000:role/bench", RoleSessionName="bench", DurationSeconds=900)


for line in sys.stdin.buffer:
    name, *arguments = json.loads(line)
    try:
        print(json.dumps({"result": globals()[name](*arguments)}), flush=True)
    except Exception as error:
        print(json.dumps({"error": repr(error)}), flush=True)
