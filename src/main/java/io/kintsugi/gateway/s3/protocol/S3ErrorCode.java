package io.kintsugi.gateway.s3.protocol;

/// The S3 error codes that the gateway returns, with their HTTP status and default message.
public enum S3ErrorCode {
  ACCESS_DENIED(403, "AccessDenied", "Access Denied."),
  ACCESS_FORBIDDEN(403, "AccessForbidden", "CORSResponse: This CORS request is not allowed."),
  ACL_NOT_SUPPORTED(400, "AccessControlListNotSupported", "The bucket does not allow ACLs."),
  AUTHORIZATION_HEADER_MALFORMED(
      400, "AuthorizationHeaderMalformed", "The authorization header you provided is invalid."),
  AUTHORIZATION_QUERY_PARAMETERS(
      400,
      "AuthorizationQueryParametersError",
      "The authorization query parameters you provided are invalid."),
  BAD_DIGEST(
      400,
      "BadDigest",
      "The Content-MD5 or checksum value that you specified did not match what the server"
          + " received."),
  BAD_REQUEST(400, "BadRequest", "Insufficient information."),
  BUCKET_ALREADY_EXISTS(
      409, "BucketAlreadyExists", "Another user has created a bucket with this name."),
  BUCKET_ALREADY_OWNED_BY_YOU(
      409,
      "BucketAlreadyOwnedByYou",
      "The bucket that you tried to create already exists, and you own it."),
  BUCKET_NOT_EMPTY(409, "BucketNotEmpty", "The bucket that you tried to delete is not empty."),
  ENTITY_TOO_LARGE(
      400, "EntityTooLarge", "Your proposed upload exceeds the maximum allowed object size."),
  ENTITY_TOO_SMALL(
      400,
      "EntityTooSmall",
      "Your proposed upload is smaller than the minimum allowed object size."),
  EXPIRED_TOKEN(400, "ExpiredToken", "The provided token has expired."),
  ILLEGAL_LOCATION_CONSTRAINT(
      400,
      "IllegalLocationConstraintException",
      "The location constraint is incompatible with the region of this endpoint."),
  ILLEGAL_VERSIONING(
      400,
      "IllegalVersioningConfigurationException",
      "The Status of the versioning configuration must be specified."),
  INCOMPLETE_BODY(
      400,
      "IncompleteBody",
      "You did not provide the number of bytes specified by the Content-Length HTTP header."),
  INSUFFICIENT_STORAGE(
      507, "InsufficientStorage", "There is not enough free capacity to store the object."),
  INTERNAL_ERROR(500, "InternalError", "We encountered an internal error. Please try again."),
  INVALID_ACCESS_KEY_ID(
      403,
      "InvalidAccessKeyId",
      "The AWS access key ID that you provided does not exist in our records."),
  INVALID_ARGUMENT(400, "InvalidArgument", "Invalid argument."),
  INVALID_BUCKET_ACL_WITH_OWNERSHIP(
      400,
      "InvalidBucketAclWithObjectOwnership",
      "A bucket with the ownership BucketOwnerEnforced must have a private ACL."),
  INVALID_BUCKET_NAME(400, "InvalidBucketName", "The specified bucket is not valid."),
  INVALID_BUCKET_STATE(
      409, "InvalidBucketState", "The request is not valid for the current state of the bucket."),
  INVALID_DIGEST(400, "InvalidDigest", "The Content-MD5 that you specified is not valid."),
  INVALID_ENCRYPTION_ALGORITHM(
      400,
      "InvalidEncryptionAlgorithmError",
      "The encryption request you specified is not valid. The valid value is AES256."),
  INVALID_PART(
      400,
      "InvalidPart",
      "One or more of the specified parts could not be found. The part might not have been"
          + " uploaded, or the specified entity tag might not have matched the part's entity tag."),
  INVALID_PART_NUMBER(416, "InvalidPartNumber", "The requested part number is not satisfiable."),
  INVALID_PART_ORDER(
      400,
      "InvalidPartOrder",
      "The list of parts was not in ascending order. Parts must be ordered by part number."),
  INVALID_POLICY_DOCUMENT(400, "InvalidPolicyDocument", "The policy of the form is not valid."),
  INVALID_RANGE(416, "InvalidRange", "The requested range is not satisfiable."),
  INVALID_REDIRECT_LOCATION(
      400,
      "InvalidRedirectLocation",
      "The website redirect location must start with 'http://', 'https://' or '/', and have at most"
          + " 2 KiB."),
  INVALID_REQUEST(400, "InvalidRequest", "Invalid request."),
  INVALID_RETENTION_PERIOD(
      400,
      "InvalidRetentionPeriod",
      "The default retention period must be from 1 day to 100 years."),
  INVALID_STORAGE_CLASS(
      400, "InvalidStorageClass", "The storage class that you specified is not valid."),
  INVALID_TAG(400, "InvalidTag", "The tag that you provided is not valid."),
  INVALID_TOKEN(400, "InvalidToken", "The provided token is malformed or otherwise invalid."),
  INVALID_URI(400, "InvalidURI", "The specified URI could not be parsed."),
  KEY_IS_FOLDER(409, "KeyIsFolder", "A directory with this name exists on a target origin."),
  KEY_TOO_LONG(400, "KeyTooLongError", "Your key is too long."),
  MALFORMED_ACL(400, "MalformedACLError", "The ACL that you provided is not valid."),
  MALFORMED_POLICY(400, "MalformedPolicy", "The policy that you provided is not valid."),
  MALFORMED_POST_REQUEST(
      400,
      "MalformedPOSTRequest",
      "The body of your POST request is not well-formed multipart/form-data."),
  MALFORMED_TRAILER(
      400,
      "MalformedTrailerError",
      "The request contained trailing data that was not well-formed or did not conform to what was"
          + " declared."),
  MALFORMED_XML(
      400,
      "MalformedXML",
      "The XML that you provided was not well formed or did not validate against our published"
          + " schema."),
  MAX_POST_PRE_DATA_LENGTH_EXCEEDED(
      400,
      "MaxPostPreDataLengthExceededError",
      "Your POST request fields preceding the upload file were too large."),
  METADATA_TOO_LARGE(
      400, "MetadataTooLarge", "Your metadata headers exceed the maximum allowed metadata size."),
  METHOD_NOT_ALLOWED(
      405, "MethodNotAllowed", "The specified method is not allowed against this resource."),
  MISSING_CONTENT_LENGTH(
      411, "MissingContentLength", "You must provide the Content-Length HTTP header."),
  NO_SUCH_BUCKET(404, "NoSuchBucket", "The specified bucket does not exist."),
  NO_SUCH_BUCKET_POLICY(404, "NoSuchBucketPolicy", "The bucket policy does not exist."),
  NO_SUCH_CORS(404, "NoSuchCORSConfiguration", "The CORS configuration does not exist."),
  NO_SUCH_ENCRYPTION(
      404,
      "ServerSideEncryptionConfigurationNotFoundError",
      "The server side encryption configuration was not found."),
  NO_SUCH_KEY(404, "NoSuchKey", "The specified key does not exist."),
  NO_SUCH_LIFECYCLE(
      404, "NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist."),
  NO_SUCH_OBJECT_LOCK(
      404,
      "ObjectLockConfigurationNotFoundError",
      "Object Lock configuration does not exist for this bucket."),
  NO_SUCH_OBJECT_LOCK_OF_OBJECT(
      404,
      "NoSuchObjectLockConfiguration",
      "The specified object does not have an Object Lock configuration."),
  NO_SUCH_OWNERSHIP_CONTROLS(
      404, "OwnershipControlsNotFoundError", "The bucket ownership controls were not found."),
  NO_SUCH_PUBLIC_ACCESS_BLOCK(
      404,
      "NoSuchPublicAccessBlockConfiguration",
      "The public access block configuration was not found."),
  NO_SUCH_REPLICATION(
      404, "ReplicationConfigurationNotFoundError", "The replication configuration was not found."),
  NO_SUCH_TAG_SET(404, "NoSuchTagSet", "The TagSet does not exist."),
  NO_SUCH_UPLOAD(
      404,
      "NoSuchUpload",
      "The specified multipart upload does not exist. The upload ID might be invalid, or the"
          + " multipart upload might have been aborted or completed."),
  NO_SUCH_VERSION(
      404,
      "NoSuchVersion",
      "The version ID specified in the request does not match an existing version."),
  NO_SUCH_WEBSITE(
      404,
      "NoSuchWebsiteConfiguration",
      "The specified bucket does not have a website configuration."),
  NOT_IMPLEMENTED(
      501,
      "NotImplemented",
      "A header or query that you provided implies functionality that is not implemented."),
  OPERATION_ABORTED(
      409,
      "OperationAborted",
      "A conflicting conditional operation is currently in progress against this resource. Try"
          + " again."),
  PARENT_IS_FILE(
      409, "ParentIsFile", "A parent directory of this key is a file on a target origin."),
  PRECONDITION_FAILED(
      412,
      "PreconditionFailed",
      "At least one of the preconditions that you specified did not hold."),
  /// As in Ceph. Clients do not retry a 403.
  QUOTA_EXCEEDED(
      403, "QuotaExceeded", "The write does not fit into the quota of the bucket or its owner."),
  REQUEST_TIME_TOO_SKEWED(
      403,
      "RequestTimeTooSkewed",
      "The difference between the request time and the server's time is too large."),
  REQUEST_TIMEOUT(
      400,
      "RequestTimeout",
      "Your socket connection to the server was not read from or written to within the timeout"
          + " period."),
  SERVICE_UNAVAILABLE(
      503, "ServiceUnavailable", "Service is unable to handle the request now. Please try again."),
  SHA256_MISMATCH(
      400,
      "XAmzContentSHA256Mismatch",
      "The provided 'x-amz-content-sha256' header does not match what was computed."),
  SIGNATURE_DOES_NOT_MATCH(
      403,
      "SignatureDoesNotMatch",
      "The request signature that the server calculated does not match the signature that you"
          + " provided. Check your secret access key and signing method."),
  TOO_MANY_BUCKETS(
      400, "TooManyBuckets", "You have attempted to create more buckets than allowed."),
  UNEXPECTED_CONTENT(400, "UnexpectedContent", "This request does not support content."),
  UNRESOLVABLE_GRANT_BY_EMAIL(
      400,
      "UnresolvableGrantByEmailAddress",
      "No user has the email address that you provided as its name."),
  SLOW_DOWN(503, "SlowDown", "Please reduce your request rate."),

  // Only the Security Token Service returns these.
  EXPIRED_IDENTITY_TOKEN(400, "ExpiredTokenException", "The identity token has expired."),
  IDP_COMMUNICATION_ERROR(400, "IDPCommunicationError", "The provider cannot be reached."),
  INVALID_ACTION(
      400,
      "InvalidAction",
      "Action must be AssumeRole, AssumeRoleWithWebIdentity or AssumeRoleWithLDAPIdentity."),
  INVALID_IDENTITY_TOKEN(400, "InvalidIdentityToken", "The identity token is not valid."),
  MALFORMED_POLICY_DOCUMENT(400, "MalformedPolicyDocument", "The session policy is not valid."),
  MISSING_ACTION(400, "MissingAction", "A POST to / needs the parameter Action."),
  MISSING_AUTHENTICATION_TOKEN(
      403, "MissingAuthenticationToken", "The request needs an Authorization header."),
  PACKED_POLICY_TOO_LARGE(400, "PackedPolicyTooLarge", "The session policy is too large."),
  VALIDATION_ERROR(400, "ValidationError", "A parameter is not valid.");

  private final int status;
  private final String wireName;
  private final String defaultMessage;

  S3ErrorCode(int status, String wireName, String defaultMessage) {
    this.status = status;
    this.wireName = wireName;
    this.defaultMessage = defaultMessage;
  }

  public int status() {
    return status;
  }

  public String wireName() {
    return wireName;
  }

  public String defaultMessage() {
    return defaultMessage;
  }
}
