using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using Amazon.Runtime;
using DEngine.Archive;

namespace DEngine.S3;

/// <summary>
/// Describes an S3 failure, and what to do about it. It has no inner exception, because the SDK's messages may quote a profile, or a response that echoes the
/// request with its token and signature.
/// </summary>
internal sealed partial class S3Failure(string message, S3FailureKind kind = S3FailureKind.Permanent) : IOException(message), IArchiveFailure
{
    private const int QuoteLengthMax = 400;

    /// <summary>The minimum length of a secret that is redacted. A shorter one occurs in ordinary words, and the gaps in those words would reveal it.</summary>
    private const int SecretLengthMin = 5;

    public S3FailureKind Kind => kind;

    /// <summary>Whether an earlier call has succeeded. Until then, a timeout or a closed port more likely means a wrong endpoint than an outage.</summary>
    public bool IsAfterSuccess { private get; set; }

    public bool IsOutage => kind == S3FailureKind.Busy || (IsAfterSuccess && kind is S3FailureKind.Transient or S3FailureKind.Silent);

    public bool IsDenied => kind == S3FailureKind.Denied;

    public static S3Failure OfCall(Exception error, S3CallContext call)
    {
        if (Find<TimeoutException>(error) is not null)
            return new S3Failure(
                $"{call.Server} has not responded for {call.Silence.TotalSeconds:0.#} s. "
                + "Check that the server is running and reachable.", S3FailureKind.Silent);
        if (Find<AuthenticationException>(error) is { } tls)
            return new S3Failure(
                $"The TLS connection to {call.Server} failed: {tls.Message.TrimEnd('.')}. "
                + "If you use a private certificate authority (CA), set AWS_CA_BUNDLE to its PEM file.");
        if (error is AmazonServiceException rejection && (rejection.StatusCode >= HttpStatusCode.Ambiguous || !string.IsNullOrEmpty(rejection.ErrorCode)))
            return OfRejection(rejection, call);
        string cause = Find<SocketException>(error)?.Message
            ?? (Find<IOException>(error) is null ? $"the response is not a valid S3 response ({error.GetType().Name})" : "the connection was lost");
        return new S3Failure(
            $"A request to {call.Server} failed: {cause}. Check the endpoint, and that the server is running and reachable.", S3FailureKind.Transient);
    }

    public static S3Failure OfCredentials(Exception error)
    {
        string cause = Find<AmazonServiceException>(error, static rejection => !string.IsNullOrEmpty(rejection.ErrorCode)) is { } rejected
                ? $"the request to assume the role was rejected with {Redact(rejected.ErrorCode)}"
            : error is TimeoutException ? "the credential lookup timed out"
            : Environment.GetEnvironmentVariable("AWS_PROFILE") is { Length: > 0 } profile ? $"the profile \"{profile}\" provides none"
            : "none were found";
        return new S3Failure(
            $"Cannot get credentials for S3: {cause}. "
            + "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, set AWS_PROFILE to a profile, or assign a role to the pod, task or instance.");
    }

    public static S3Failure OfSettings(Exception error) =>
        new($"The S3 settings are invalid ({error.GetType().Name}). Check AWS_ENDPOINT_URL, AWS_REGION, the file in AWS_CA_BUNDLE, and the profile.");

    private static S3Failure OfRejection(AmazonServiceException rejection, S3CallContext call)
    {
        // If there is no S3 error code, the SDK's message is the whole response body.
        string code = rejection.ErrorCode ?? "";
        bool isOfS3 = code.Length > 0 && code != rejection.StatusCode.ToString() && !rejection.Message.Contains('<', StringComparison.Ordinal);
        string words = isOfS3
            ? Redact($"{code}: {rejection.Message.TrimEnd('.')}", call.Credentials.SecretKey, call.Credentials.Token)
            : $"HTTP {(int)rejection.StatusCode}";
        (string advice, S3FailureKind kind) = (code, (int)rejection.StatusCode) switch
        {
            ("NoSuchKey", _) => ("The object does not exist.", S3FailureKind.NoFile),
            ("NoSuchBucket", _) => ($"The bucket \"{call.Bucket}\" does not exist. Create it, or correct its name.", S3FailureKind.Permanent),
            ("InvalidAccessKeyId" or "SignatureDoesNotMatch" or "InvalidToken" or "ExpiredToken", _) =>
                ("The credentials are invalid or have expired. "
                    + "Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or the profile.", S3FailureKind.Permanent),
            ("RequestTimeTooSkewed", _) =>
                ("The clock skew between this machine and the server is too large. Correct the clock that is wrong.", S3FailureKind.Skewed),
            ("PermanentRedirect" or "AuthorizationHeaderMalformed" or "IllegalLocationConstraintException" or "InvalidRegion", _) or (_, 301) =>
                ($"The bucket is not in the region {call.Clients.Region}. "
                    + "Specify its region with ?region=NAME after the prefix, or in AWS_REGION.", S3FailureKind.Permanent),
            ("InvalidObjectState", _) => ("The file is in a storage class that cannot be read immediately. Restore it in S3 first.", S3FailureKind.Denied),
            (_, 401 or 403) =>
                ($"Access is denied. Grant these credentials the permission {call.Permission} "
                    + $"in the bucket \"{call.Bucket}\".{KmsAdvice(call.Permission)}", S3FailureKind.Denied),
            (_, 412) => ("The file was replaced while it was being read. Try again.", S3FailureKind.Permanent),
            ("RequestTimeout", _) or (_, 200 or 408 or 429 or (>= 500 and not 501)) =>
                ("The server is busy or failing. If the problem persists, check the server's log.",
                    isOfS3 || rejection.StatusCode != HttpStatusCode.OK ? S3FailureKind.Busy : S3FailureKind.Transient),
            _ => ("Check that the endpoint is an S3 server.", S3FailureKind.Unsupported),
        };
        return new S3Failure($"{call.Server} responded with \"{words}\". {advice}", kind);
    }

    /// <summary>
    /// Returns advice about KMS permissions, because Amazon S3 returns the same error when the credentials lack access to the bucket's KMS key.
    /// </summary>
    private static string KmsAdvice(string permission) => permission switch
    {
        S3Download.Permission => " If the bucket encrypts with a KMS key, they also need kms:Decrypt on that key.",
        S3Upload.Permission =>
            " If the bucket encrypts with a KMS key, they also need kms:GenerateDataKey on that key, and kms:Decrypt for a file that is uploaded in parts.",
        _ => "",
    };

    /// <summary>Redacts the secrets, and anything that looks like a signature or like a secret in another encoding.</summary>
    private static string Redact(string text, params string?[] secrets)
    {
        foreach (string? secret in secrets)
            if (secret?.Length >= SecretLengthMin) text = text.Replace(secret, "***", StringComparison.Ordinal);
        text = LongWord().Replace(text, "***").ReplaceLineEndings(" ");
        return text.Length <= QuoteLengthMax ? text : text[..QuoteLengthMax];
    }

    private static T? Find<T>(Exception? error, Func<T, bool>? isWanted = null)
        where T : Exception => error is null ? null : error is T found && isWanted?.Invoke(found) != false ? found : Find(error.InnerException, isWanted);

    [GeneratedRegex("[A-Za-z0-9+/=%_-]{40,}")]
    private static partial Regex LongWord();
}

internal enum S3FailureKind
{
    /// <summary>The failure persists until someone fixes its cause.</summary>
    Permanent,

    /// <summary>The credentials are valid, but the file's permissions or its storage class forbid the call.</summary>
    Denied,

    /// <summary>The same call may succeed a moment later.</summary>
    Transient,

    /// <summary>The same call may succeed a moment later, and the server itself has reported that.</summary>
    Busy,

    /// <summary>The signature's time is too far from the server's. The SDK has noted the difference, and signs the next call with the server's time.</summary>
    Skewed,

    /// <summary>No data was transferred within the inactivity timeout.</summary>
    Silent,

    /// <summary>The bucket exists, but the file does not.</summary>
    NoFile,

    /// <summary>The server does not understand the call.</summary>
    Unsupported,
}

/// <summary>The context that is needed to explain a failed call. It is not a record, so that no generated ToString prints the credentials.</summary>
internal sealed class S3CallContext(string bucket, S3Clients clients, ImmutableCredentials credentials, string permission, TimeSpan silence)
{
    public string Bucket => bucket;

    public S3Clients Clients => clients;

    public ImmutableCredentials Credentials => credentials;

    public string Permission => permission;

    public TimeSpan Silence => silence;

    public string Server => clients.Endpoint is { } endpoint ? $"S3 at {endpoint.Scheme}://{endpoint.Authority}{clients.Proxy.DescribeRoute(endpoint)}"
        : Uri.TryCreate($"https://{bucket}.s3.{clients.Region}.amazonaws.com", UriKind.Absolute, out Uri? amazon)
            ? $"S3 in {clients.Region}{clients.Proxy.DescribeRoute(amazon)}"
        : $"S3 in {clients.Region}";
}
