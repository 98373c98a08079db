using System.Reflection;
using Amazon.Runtime;
using Amazon.S3;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Xunit.Sdk;

namespace DEngine.Server.Tests.S3;

/// <summary>SeaweedFS as a real S3 server on loopback, with one bucket. It checks signatures and checksums.</summary>
public sealed class S3Server : IAsyncLifetime
{
    public const string Bucket = "backups";

    private const string Program = "weed";

    private static readonly string[] Components = ["s3", "master", "volume", "filer"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-s3-");

    /// <summary>Each component of SeaweedFS has a port for HTTP, followed by one for gRPC.</summary>
    private readonly int[] _ports = FreePorts.Take(2 * Components.Length);
    private RealNode? _process;

    public static string? WhyMissing => Programs.Find(Program) is null ? "SeaweedFS's program weed is not on PATH; conda-forge has it as seaweedfs" : null;

    public int Port => _ports[0];

    internal RealNode Process => _process!;

    /// <param name="prefix">The prefix within the bucket.</param>
    /// <param name="port">The port of a proxy in front of the server, or null for the server's own.</param>
    public string LocationOf(string prefix, int? port = null) => $"s3://{Bucket}/{prefix}?endpoint=http://127.0.0.1:{port ?? Port}";

    /// <summary>Creates a client that accesses the bucket directly, bypassing the archive.</summary>
    public AmazonS3Client CreateClient() => new(
        new BasicAWSCredentials(AwsEnvironment.AccessKey, AwsEnvironment.SecretKey),
        new AmazonS3Config { ServiceURL = $"http://127.0.0.1:{Port}", AuthenticationRegion = "us-east-1", ForcePathStyle = true, MaxErrorRetry = 0 });

    public async Task InitializeAsync()
    {
        if (WhyMissing is not null) return;
        await File.WriteAllTextAsync(PathOf("users.json"), $$"""
            { "identities": [
              { "name": "tester", "credentials": [{ "accessKey": "{{AwsEnvironment.AccessKey}}", "secretKey": "{{AwsEnvironment.SecretKey}}" }],
                "actions": ["Admin"] },
              { "name": "reader", "credentials": [{ "accessKey": "reader", "secretKey": "{{AwsEnvironment.SecretKey}}" }], "actions": ["Read", "List"] } ] }
            """);
        Start();
        using AmazonS3Client client = CreateClient();
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => client.PutBucketAsync(Bucket)) is null, () => Process.Output);

        // The first file that is too large for the server's index blocks until the server's components have found each other. This upload takes
        // that wait, so that no test does.
        await Waiting.UntilAsync(
            async () => await Record.ExceptionAsync(
                () => client.PutObjectAsync(new() { BucketName = Bucket, Key = "first", ContentBody = new string('x', 1 << 20) })) is null,
            () => Process.Output);
    }

    /// <summary>Starts the server, or restarts it after a kill with the same ports and files.</summary>
    public void Start()
    {
        _process?.Dispose();
        _process = RealNode.Run(
        [
            Programs.Find(Program)!, "-logtostderr", "server", $"-dir={_directory.FullName}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
            "-master.peers=none", "-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=0", "-s3", $"-s3.config={PathOf("users.json")}",
            "-s3.iam=false", "-s3.port.iceberg=0", $"-s3.localSocket={PathOf("s3.sock")}", $"-filer.localSocket={PathOf("filer.sock")}",
            .. Components.SelectMany((part, i) => (string[])[$"-{part}.port={_ports[2 * i]}", $"-{part}.port.grpc={_ports[(2 * i) + 1]}"]),
        ]);
    }

    public async Task DisposeAsync()
    {
        if (_process is not null) await _process.KillAsync();
        _process?.Dispose();
        _directory.Delete(recursive: true);

        // No option changes the path of these sockets.
        for (int i = 0; i < Components.Length && _process is not null; i++) File.Delete($"/tmp/seaweedfs-{Components[i]}-grpc-{_ports[(2 * i) + 1]}.sock");
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}

/// <summary>A test that is skipped, with a reason, if the <see cref="S3Server"/> is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class S3FactAttribute : FactAttribute
{
    public override string? Skip => S3Server.WhyMissing;
}

/// <summary>The row "S3" of a theory, which is skipped if the S3 server is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class InS3Attribute : DataAttribute
{
    public override string? Skip => S3Server.WhyMissing;

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [["S3"]];
}

/// <summary>The quick tests share one server.</summary>
[CollectionDefinition(nameof(S3Server))]
public sealed class SharedS3Server : ICollectionFixture<S3Server>;
