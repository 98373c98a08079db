using System.Net;
using DEngine.S3;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.S3;

/// <summary>How credentials are found, and the errors without valid ones. Each case is a process, because the SDK reads the environment.</summary>
[Collection(nameof(S3Server))]
public sealed class S3CredentialTests(S3Server server) : IDisposable
{
    private const string Token = "session/token+1";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-aws-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_new_node_without_credentials_does_not_start_and_logs_what_is_missing()
    {
        using RealCluster cluster = new($"[backup]\nto = 's3://backups/a?endpoint={AwsEnvironment.ClosedEndpoint}'", nodes: 1);
        cluster.Start(1, AwsEnvironment.WithoutCredentials);
        Assert.Equal(2, await cluster[1].WaitForExitAsync());
        await cluster.UntilLoggedAsync(1, "Cannot get credentials for S3: none were found. Set AWS_ACCESS_KEY_ID");
    }

    [S3Fact]
    public async Task A_node_that_may_only_read_names_the_permission_that_it_lacks()
    {
        using RealCluster cluster =
            await RealCluster.StartAsync(1, $"[backup]\nto = '{server.LocationOf(_directory.Name)}'", "env", "AWS_ACCESS_KEY_ID=reader");
        await cluster.UntilLoggedAsync(1, "Grant these credentials the permission s3:PutObject in the bucket \"backups\"");
    }

    [S3Fact]
    public async Task A_wrong_secret_and_a_wrong_bucket_give_different_errors()
    {
        string text = await ListAsync(server.LocationOf("a"), "AWS_ACCESS_KEY_ID=tester", "AWS_SECRET_ACCESS_KEY=hunter2");
        Assert.Contains("The credentials are invalid", text, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", text, StringComparison.Ordinal);
        using S3Archive archive = Files.OpenS3(server.LocationOf("a").Replace(S3Server.Bucket, "other", StringComparison.Ordinal));
        Assert.Contains("bucket \"other\" does not exist", Assert.ThrowsAny<IOException>(() => archive.Names()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("<Error><Code>BadRequest</Code><Message>{0}</Message></Error>")]
    [InlineData("<html><body>{0}</body></html>")]
    [InlineData("{0}")]
    public async Task A_response_that_echoes_the_request_does_not_leak_its_secrets_into_a_message(string page)
    {
        using ScriptedServer echo = new(
            request => (400, page.Replace("{0}", $"{request.Headers["x-amz-security-token"]} {request.Headers["Authorization"]}", StringComparison.Ordinal)));
        string text = await ListAsync(echo.Location, "AWS_ACCESS_KEY_ID=tester", "AWS_SECRET_ACCESS_KEY=hunter2", $"AWS_SESSION_TOKEN={Token}");
        Assert.Contains($"{echo.Endpoint} responded with", text, StringComparison.Ordinal);
        Assert.DoesNotContain(Token, text, StringComparison.Ordinal);
        Assert.DoesNotMatch("[0-9a-f]{64}", text);
    }

    [Fact]
    public async Task A_profile_gives_credentials_and_region()
    {
        using ScriptedServer s3 = new(Respond);
        string config = Write("config", "[profile mine]\nregion = eu-north-1\n");
        string keys = Write("credentials", "[mine]\naws_access_key_id = of-profile\naws_secret_access_key = hunter2\n");
        _ = await ListAsync(s3.Location, "AWS_PROFILE=mine", $"AWS_CONFIG_FILE={config}", $"AWS_SHARED_CREDENTIALS_FILE={keys}");
        Assert.Matches("Credential=of-profile/[0-9]+/eu-north-1/s3/", s3.Requests.First());
    }

    [Fact]
    public async Task A_service_account_of_Kubernetes_assumes_its_role()
    {
        using ScriptedServer aws = new(Respond);
        _ = await ListAsync("s3://backups/a", $"AWS_ENDPOINT_URL={aws.Endpoint}", "AWS_REGION=eu-west-1", "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/backups",
            $"AWS_WEB_IDENTITY_TOKEN_FILE={Write("token", "of-the-pod")}");
        Assert.Matches("(?s)^GET /backups.*Credential=of-role/[0-9]+/eu-west-1/s3/", aws.Requests.Last());
    }

    /// <summary>Responds as S3 to a GET, and otherwise as STS.</summary>
    private static (int, string) Respond(HttpListenerRequest request) => (200, request.HttpMethod == "GET" ? ScriptedServer.EmptyListing : $"""
        <AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
        <AccessKeyId>of-role</AccessKeyId><SecretAccessKey>hunter2</SecretAccessKey>
        <SessionToken>{Token}</SessionToken><Expiration>{DateTime.UtcNow.AddHours(1):s}Z</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
        """);

    private static async Task<string> ListAsync(string location, params string[] variables)
    {
        using RealNode command = RealNode.Run([.. AwsEnvironment.WithoutCredentials, .. variables, RealNode.Executable, "backup", "list", "--from", location]);
        _ = await command.WaitForExitAsync();
        return command.Output;
    }

    private string Write(string name, string text)
    {
        string path = Path.Combine(_directory.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
