using System.Globalization;
using DEngine.S3;

namespace DEngine.Server.Tests.S3;

/// <summary>S3 addresses, and responses that come only from servers other than the one that the tests run.</summary>
public sealed class S3ResponseTests
{
    private static readonly EngineServices Services = new EngineServices().WithS3();

    [Theory]
    [InlineData("s3://", "without a bucket name")]
    [InlineData("s3://127.0.0.1:9000/hunter2", "?endpoint=URL")]
    [InlineData("s3://backups/a//hunter2", "empty segment")]
    [InlineData("s3://backups/a/../hunter2", "'..' segment")]
    [InlineData("s3://backups/a?secret_key=hunter2", "AWS_SECRET_ACCESS_KEY")]
    [InlineData("s3://backups/a?hunter2", "parameter other than")]
    [InlineData("s3://backups/a?region=a&region=hunter2", "parameter other than")]
    [InlineData("s3://backups/a?region=hunter2/", "region is not")]
    [InlineData("s3://backups/a?endpoint=hunter2:9000", "endpoint is not")]
    [InlineData("s3://backups/a?endpoint=http://me:hunter2%40127.0.0.1", "endpoint is not")]
    [InlineData("s3://backups/a?endpoint=http://127.0.0.1?token=hunter2", "endpoint is not")]
    public void An_invalid_address_is_rejected_without_echoing_it(string location, string words)
    {
        string rejection = Assert.Throws<ArgumentException>(() => new BackupArchive(location, Services)).Message;
        Assert.Contains(words, rejection, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", rejection, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3://backups", "prefix=")]
    [InlineData("s3://backups/", "prefix=")]
    [InlineData("S3://backups/a/b/", "prefix=a%2Fb%2F")]
    public async Task Nothing_is_sent_before_the_first_call_and_its_request_names_the_bucket_folder_and_region(string place, string prefix)
    {
        using ScriptedServer server = new(_ => (200, ScriptedServer.EmptyListing));
        using BackupArchive archive = new($"{place}?region=mars-1&endpoint={Uri.EscapeDataString(server.Endpoint)}", Services);
        Assert.Empty(server.Requests);
        Assert.Empty(await archive.ListAsync());
        Assert.Matches($@"(?s)^GET /backups/?\?.*{prefix}[&\n].*/mars-1/s3/aws4_request", Assert.Single(server.Requests));
    }

    [Theory]
    [InlineData(301, "PermanentRedirect", "not in the region us-east-1")]
    [InlineData(400, "AuthorizationHeaderMalformed", "?region=NAME")]
    [InlineData(400, "ExpiredToken", "have expired")]
    [InlineData(403, "AccessDenied", "Grant these credentials the permission s3:ListBucket")]
    [InlineData(404, "NoSuchBucket", "bucket \"backups\" does not exist")]
    public void A_rejection_comes_with_advice_and_is_not_retried(int status, string code, string advice)
    {
        using ScriptedServer server = new(_ => (status, ScriptedServer.Error(code)));
        Assert.Contains(advice, FailureOfListing(server.Location), StringComparison.Ordinal);
        Assert.Single(server.Requests);
    }

    [Fact]
    public void A_call_that_is_rejected_for_clock_skew_is_signed_again_with_the_time_of_the_server()
    {
        DateTime serverTime = DateTime.UtcNow.AddHours(3);
        using ScriptedServer server = new(request => (SignedAt(request.Headers["X-Amz-Date"]!) - serverTime).Duration() < TimeSpan.FromMinutes(15)
            ? (200, ScriptedServer.EmptyListing)
            : (403, ScriptedServer.Error("RequestTimeTooSkewed")))
        { Date = serverTime };
        using S3Archive archive = Files.OpenS3(server.Location);
        Assert.Empty(archive.Names());

        static DateTime SignedAt(string text) => DateTime.ParseExact(text, "yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
    }

    [Fact]
    public void A_clock_skew_that_cannot_be_corrected_is_reported()
    {
        using ScriptedServer server = new(_ => (403, ScriptedServer.Error("RequestTimeTooSkewed")));
        Assert.Contains("Correct the clock", FailureOfListing(server.Location), StringComparison.Ordinal);
    }

    [Fact]
    public void A_rejected_multipart_upload_names_the_permission_that_a_KMS_key_needs()
    {
        using ScriptedServer server = new(_ => (403, ScriptedServer.Error("AccessDenied")));
        using S3Archive archive = Files.OpenS3(server.Location);
        Assert.Contains(
            "kms:Decrypt", Assert.ThrowsAny<IOException>(() => archive.Write("f/1", new byte[S3Limits.PartBytes(1) + 1])).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_closed_port_is_reported() =>
        Assert.Contains($"{AwsEnvironment.ClosedEndpoint} failed: Connection refused",
            FailureOfListing($"s3://b?endpoint={AwsEnvironment.ClosedEndpoint}"), StringComparison.Ordinal);

    [Theory]
    [InlineData("")]
    [InlineData("Welcome")]
    [InlineData("<html><body>Welcome</body></html>")]
    [InlineData("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")]
    public void An_invalid_or_incomplete_listing_is_not_mistaken_for_an_empty_archive(string body)
    {
        using ScriptedServer server = new(_ => (200, body));
        Assert.Contains("the endpoint", FailureOfListing(server.Location), StringComparison.Ordinal);
    }

    [Fact]
    public void A_request_to_a_busy_server_is_attempted_three_times()
    {
        using ScriptedServer server = new(_ => (503, ScriptedServer.Error("SlowDown")));
        Assert.Contains("SlowDown", FailureOfListing(server.Location), StringComparison.Ordinal);
        Assert.Equal(3, server.Requests.Count);
    }

    [Theory]
    [InlineData(400, "MissingContentMD5")]
    [InlineData(501, "NotImplemented")]
    public void A_server_that_rejects_batches_gets_single_deletions(int status, string code)
    {
        using ScriptedServer server = new(request => request.HttpMethod == "POST" ? (status, ScriptedServer.Error(code)) : (204, ""));
        using S3Archive archive = Files.OpenS3(server.Location);
        archive.Delete(["f/1", "f/2"]);
        archive.Delete(["f/3"]);
        Assert.Equal(["DELETE /backups/a/f/1", "DELETE /backups/a/f/2", "DELETE /backups/a/f/3"],
            server.Requests.Skip(1).Select(static request => request.Split('\n')[0]));
    }

    [Fact]
    public void A_file_that_a_batch_deletion_leaves_is_a_failure()
    {
        using ScriptedServer server = new(request => request.HttpMethod == "POST"
            ? (200, "<DeleteResult><Error><Key>a/f/1</Key><Code>AccessDenied</Code></Error></DeleteResult>")
            : (403, ScriptedServer.Error("AccessDenied")));
        using S3Archive archive = Files.OpenS3(server.Location);
        Assert.Contains("s3:DeleteObject", Assert.ThrowsAny<IOException>(() => archive.Delete(["f/1"])).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_backup_of_200_GB_can_be_uploaded_in_parts_of_at_most_32_MiB() =>
        Assert.True(Enumerable.Range(1, S3Limits.PartsMax).Select(S3Limits.PartBytes)
            .TakeWhile(static bytes => bytes <= 32 << 20).Sum(static bytes => (long)bytes) > 200e9);

    private static string FailureOfListing(string location)
    {
        using S3Archive archive = Files.OpenS3(location);
        return Assert.ThrowsAny<IOException>(() => archive.Names()).Message;
    }
}
