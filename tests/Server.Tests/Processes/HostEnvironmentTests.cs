using System.Security.Cryptography;
using DEngine.Etcd.Services;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.S3;

namespace DEngine.Server.Tests.Processes;

/// <summary>The server under a supervisor, and on a minimal machine.</summary>
public sealed class HostEnvironmentTests : IDisposable
{
    private readonly RealCluster _cluster = new(nodes: 1);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public async Task A_service_without_a_terminal_a_home_or_standard_streams_serves_and_survives_SIGHUP()
    {
        _cluster.Start(1, "setsid", "env", "-u", "HOME", "sh", "-c", "cd /proc && exec \"$@\" <&- >&- 2>&-", "sh");
        await _cluster.PutAsync("key", "value");
        await _cluster[1].SignalAsync("HUP");
        for (int put = 0; put < 20; put++) await _cluster.PutAsync("key", $"{put}");
        Assert.Equal(0, await _cluster[1].TerminateAsync());
        Assert.DoesNotContain("cannot write or rotate", _cluster.LogOf(1), StringComparison.Ordinal);
    }

    [SmallDiskFact]
    public async Task Without_OpenSSL_only_TLS_authentication_and_S3_fail_and_they_report_why()
    {
        string[] without = WithoutOpenSsl();
        _cluster.Start(1, without);
        await _cluster.PutAsync("key", "value");
        string[] endpoints = ["--endpoints", _cluster.Endpoints];
        await RunAsync(0, "", ["lock", .. endpoints, "job", "true"]);
        await RunAsync(0, "imported", "import", "--from-etcd", _cluster.Endpoints, _cluster.DataOf(3));
        using (GatewayClient etcd = new(_cluster.Endpoints))
            Assert.Contains("blob", (await etcd.PostAsync("/v3/maintenance/snapshot")).Body, StringComparison.Ordinal);
        await RunAsync(2, "needs OpenSSL", "certs", "init", _cluster.DataOf(4));
        await RunAsync(2, "needs OpenSSL", "get", "key", "--endpoints", $"https://{_cluster.Endpoints}");
        await RunAsync(2, "needs OpenSSL", "backup", "list", "--from", $"s3://backups?endpoint={AwsEnvironment.ClosedEndpoint}");

        // A client that has OpenSSL enables authentication.
        Assert.Equal("", (await _cluster.RunWith("secret\n"u8.ToArray(), "user", "add", "root")).Error);
        _ = await _cluster.Run("user", "grant-role", "root", "root");
        Assert.Equal(0, (await _cluster.Run("auth", "enable")).ExitCode);
        await RunAsync(3, "needs OpenSSL", ["get", "key", "--user", "root:secret", "--timeout", "3", .. endpoints]);
        Assert.Equal(0, await _cluster[1].TerminateAsync());
        await RunAsync(2, "needs OpenSSL", "start", _cluster.Configure(1));

        async Task RunAsync(int exitCode, string words, params string[] command)
        {
            using RealNode process = RealNode.Run([.. without, RealNode.Executable, .. command]);
            Assert.True(await process.WaitForExitAsync() == exitCode && process.Output.Contains(words, StringComparison.Ordinal),
                $"{command[0]}: {process.Output}");
        }
    }

    [Fact]
    public void The_hash_for_machines_without_OpenSSL_is_SHA_256()
    {
        byte[] bytes = [.. Enumerable.Range(0, 300).Select(number => (byte)(number * 37))];
        for (int length = 0; length <= bytes.Length; length++)
        {
            PortableSha256 hash = new();
            hash.Append(bytes.AsSpan(0, length / 3));
            hash.Append(bytes.AsSpan((length / 3)..length));
            Assert.Equal(SHA256.HashData(bytes.AsSpan(0, length)), hash.Finish());
        }
    }

    /// <summary>Runs a program for which the machine's OpenSSL is an empty file.</summary>
    private string[] WithoutOpenSsl()
    {
        const string Hide = "for file in /usr/lib*/libssl.so.* /usr/lib/*/libssl.so.*; do [ ! -e $file ] || mount --bind /dev/null $file; done; exec \"$@\"";
        return [.. new SmallDisk(_cluster.MakeDataOf(2), 1).Around(), "sh", "-c", Hide, "sh"];
    }
}
