using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace DEngine.Server.Tests.S3;

/// <summary>
/// Keeps the tests, and every process that they start, away from Amazon, from an instance's metadata, and from the developer's own credentials.
/// </summary>
internal static class AwsEnvironment
{
    public const string AccessKey = "tester", SecretKey = "not-for-any-log-7f3a";

    /// <summary>A socket that is bound and never listens, so every connect fails with "connection refused".</summary>
    private static readonly Socket Closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public static string ClosedEndpoint => $"http://{Closed.LocalEndPoint}";

    /// <summary>A command prefix that runs a program without the AWS credentials. Variable assignments may follow it.</summary>
    public static string[] WithoutCredentials => ["env", "-u", "AWS_ACCESS_KEY_ID", "-u", "AWS_SECRET_ACCESS_KEY"];

    [ModuleInitializer]
    public static void Isolate()
    {
        Closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(static name => name.StartsWith("AWS_", StringComparison.Ordinal)))
            Environment.SetEnvironmentVariable(name, null);
        string nowhere = Path.Combine(AppContext.BaseDirectory, "no-aws-profiles");
        (string, string)[] variables =
        [
            ("AWS_EC2_METADATA_DISABLED", "true"), ("AWS_ENDPOINT_URL", ClosedEndpoint), ("AWS_CONFIG_FILE", nowhere), ("AWS_SHARED_CREDENTIALS_FILE", nowhere),
            ("AWS_ACCESS_KEY_ID", AccessKey), ("AWS_SECRET_ACCESS_KEY", SecretKey), ("no_proxy", $"127.0.0.1,{Environment.GetEnvironmentVariable("no_proxy")}"),
        ];
        foreach ((string name, string value) in variables) Environment.SetEnvironmentVariable(name, value);
    }
}
